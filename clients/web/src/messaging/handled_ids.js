// SPDX-License-Identifier: Apache-2.0
/* handled_ids.js - remembers which messages a peer has handled, across restarts and reloads
 *
 * Nodes deliver a message again if its acknowledgement was lost. In Node.js, the ids are in the
 * files that the command line and the Python client also use: see docs/reference/node.md. */
import { builtin, isNode } from '../base/host.js';

/* Size at which a peer's file replaces its predecessor, NAME.old. That is over 2,000 ids, the most
 * that a node queues for one peer. */
const FILE_MAX_BYTES = 48 << 10;
const MEMORY_MAX = 4000;
/* Messages expire after 7 days, so older files are useless. */
const KEPT_MS = 8 * 86400 * 1000;
/* All peers of a site share one item, so that abandoned names cannot fill the storage. */
const ITEM = 'aurora-handled';

/** Stores ids, each after a line break: a write cut short by a full disk then spoils no other id.
 * @typedef {{read: () => string, append: (line: string) => void}} Store */

/** Deletes the files of peers that are no longer in use, so that the folder stays small.
 * @param {any} fs @param {string} folder */
function prune(fs, folder) {
  for (const name of fs.readdirSync(folder)) {
    const about = fs.statSync(`${folder}/${name}`, { throwIfNoEntry: false });
    if (about?.isFile() && about.mtimeMs < Date.now() - KEPT_MS)
      fs.rmSync(`${folder}/${name}`, { force: true });
  }
}

/** @param {string} peerId @returns {Store} */
function fileStore(peerId) {
  const [fs, path, crypto, os] = ['fs', 'path', 'crypto', 'os'].map(builtin);
  const state = process.env.XDG_STATE_HOME ?? '';
  const folder = path.join(path.isAbsolute(state) ? state : `${os.homedir()}/.local/state`,
                           'aurora', 'handled');
  /* A peer's id may contain slashes, and be too long for a file name. */
  const file = path.join(
    folder, crypto.createHmac('sha256', 'handled').update(peerId).digest('hex').slice(0, 32));
  return {
    read: () => [file, `${file}.old`].filter((one) => fs.existsSync(one))
      .map((one) => fs.readFileSync(one, 'latin1')).join('\n'),
    append(line) {
      if (!fs.existsSync(file)) {
        fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
        prune(fs, folder);
      } else if (fs.statSync(file).size >= FILE_MAX_BYTES) {
        fs.renameSync(file, `${file}.old`);
      }
      fs.appendFileSync(file, line, { mode: 0o600 });
    },
  };
}

/** @param {import('../../aurora.js').TokenStorage} storage @returns {Store} */
function itemStore(storage) {
  const read = () => storage.getItem(ITEM) ?? '';
  const most = 2 * FILE_MAX_BYTES;
  return { read, append: (line) => storage.setItem(ITEM, (read() + line).slice(-most)) };
}

/** The ids of handled messages. */
export class Handled {
  /** @type {Set<string>} oldest first */
  #ids = new Set();
  /** @type {Store | null} */
  #store = null;
  #hasWarned = false;

  /** Without this call, the ids are only in memory. Never throws.
   * @param {string} peerId
   * @param {import('../../aurora.js').TokenStorage} [fallback] for workers, which lack
   *   localStorage */
  open(peerId, fallback) {
    try {
      const storage = isNode ? null : globalThis.localStorage ?? fallback;
      this.#store = isNode ? fileStore(peerId) : storage ? itemStore(storage) : null;
    } catch (error) {
      this.#warn(error);
    }
  }

  /** Reads the store each time, because another program or tab may be the same peer.
   * @param {string} id */
  has(id) {
    if (this.#ids.has(id)) return true;
    try {
      /* A power cut can leave a block of zeros in a file. */
      return `\n${this.#store?.read() ?? ''}\n`.replace(/[\0\t\r ]/g, '\n').includes(`\n${id}\n`);
    } catch (error) {
      this.#warn(error);
      return false;
    }
  }

  /** Call this after handling a message, and before acknowledging it. @param {string} id */
  add(id) {
    this.#ids.add(id);
    if (this.#ids.size > MEMORY_MAX) this.#ids.delete([...this.#ids][0]);
    try {
      this.#store?.append(`\n${id}`);
    } catch (error) {
      this.#warn(error);
    }
  }

  /** @param {any} error */
  #warn(error) {
    if (!this.#hasWarned)
      console.warn(`aurora: ${error?.message}; after a restart, a message may be handled twice`);
    this.#hasWarned = true;
  }
}
