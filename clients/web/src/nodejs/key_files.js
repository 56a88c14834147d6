// SPDX-License-Identifier: Apache-2.0
/* key_files.js - the user's keys in Node.js, in the directory and format of the Python client */
import { bytesOfHex } from '../base/encoding.js';
import { builtin } from '../base/host.js';

const LEASE_KEY = 'lease';

/** Creates a key atomically: writes a temporary file, and links it to its final name. This never
 * overwrites an existing key. @param {string} file */
function createKeyFile(file) {
  const [fs, path, { randomBytes }] = ['fs', 'path', 'crypto'].map(builtin);
  const draft = `${file}.${randomBytes(8).toString('hex')}.new`;
  fs.mkdirSync(path.dirname(file), { recursive: true });
  const descriptor = fs.openSync(draft, 'wx', 0o600);
  try {
    fs.writeFileSync(descriptor, `${randomBytes(32).toString('hex')}\n`);
    fs.fsyncSync(descriptor);
    fs.linkSync(draft, file);
  } catch (error) {
    /* Another program has just created the key, and we use that one. */
    if (/** @type {{code?: string}} */ (error).code !== 'EEXIST') throw error;
  } finally {
    fs.closeSync(descriptor);
    fs.unlinkSync(draft);
  }
}

/** Returns the 64 hexadecimal digits in NAME.key, and creates that file if necessary.
 * @param {string} name @returns {string} */
function readKey(name) {
  const [fs, path, os] = ['fs', 'path', 'os'].map(builtin);
  const config = process.env.XDG_CONFIG_HOME || path.join(os.homedir(), '.config');
  const file = path.join(config, 'aurora-p2p', `${encodeURIComponent(name)}.key`);
  if (!fs.existsSync(file)) createKeyFile(file);
  const text = fs.readFileSync(file, 'latin1').trim();
  if (!/^[0-9a-f]{64}$/i.test(text)) throw new Error(`${file}: must contain 64 hexadecimal digits`);
  if (process.platform !== 'win32' && fs.statSync(file).mode & 0o077)
    throw new Error(`${file}: readable by other users; run chmod 600 on it, or create a new key`);
  return text.toLowerCase();
}

/** Returns the Ed25519 seed of a named identity, in hexadecimal. @param {string} name */
export function identitySeedOf(name) {
  /* Some file systems ignore case. */
  if (name.toLowerCase() === LEASE_KEY)
    throw new Error(`${LEASE_KEY}.key is the secret for lease tokens; choose another name`);
  return readKey(name);
}

/**
 * Derives a peer's lease token from a secret that all of the user's programs share, including those
 * in Python. With the same token, a restarted program can take over its old lease. Throws if the
 * secret cannot be read or created.
 * @param {string} peerId @returns {string}
 */
export function tokenOf(peerId) {
  const { createHmac } = builtin('crypto');
  return createHmac('sha256', bytesOfHex(readKey(LEASE_KEY))).update(peerId)
    .digest('hex').slice(0, 32);
}
