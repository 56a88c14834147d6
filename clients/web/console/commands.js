// SPDX-License-Identifier: Apache-2.0
/* commands.js - suggests shell commands that match how a node was started */

/** @typedef {{supervisor: string, name: string, data?: string|null, config?: string|null,
 *   unit?: string|null, user_unit?: boolean, isAssumed?: boolean}} Launch `supervisor` is that of
 * GET /v1/status. The paths and the unit are from GET /v1/usage, so only administrators have them.
 * `isAssumed` is set if the node could not be asked. */

const DEFAULT_DATA = '/var/lib/aurora';

/** Quotes a text for a shell. zsh expands a word that starts with "=".
 * @param {string} text @returns {string} */
export function quoted(text) {
  return /^(?!=)[\w.:@/=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Returns an `aurora` command that is safe to paste into a shell, whatever its words contain. An
 * operand that starts with "-" would be read as an option, so "--" then precedes the operands.
 * @param {string} url the node's @param {string[]} words the command and its options
 * @param {string[]} [operands] @returns {string} */
export function commandFor(url, words, operands = []) {
  const divider = operands.some((word) => word.startsWith('-')) ? ['--'] : [];
  return ['aurora', '--node', url, ...words, ...divider, ...operands].map(quoted).join(' ');
}

/** Returns how a node was started. If the page has never reached that node, assumes the same
 * supervisor as that of the page's own node, but none of its paths.
 * @param {import('./cluster.js').Cluster} cluster
 * @param {{id?: string, name: string}} [member] by default, the page's own node
 * @returns {Launch} */
export function launchOf({ status, launches }, member = status ?? { name: '' }) {
  const known = launches.get(member.id ?? '');
  return known ? { ...known, name: member.name }
    : { supervisor: status?.supervisor ?? 'manual', name: member.name, isAssumed: true };
}

/** @param {Launch} launch @param {string} verb @returns {string} */
function systemctl({ unit, user_unit: isUserUnit }, verb) {
  return `${isUserUnit ? 'systemctl --user' : 'sudo systemctl'} ${verb} ${
    quoted(unit?.replace(/\.service$/, '') ?? 'aurora')}`;
}

/** @param {Launch} launch @returns {boolean} */
export function isContainer({ supervisor }) {
  return ['docker', 'podman', 'kubernetes'].includes(supervisor);
}

/** Returns a command that shows whether the node runs. A pod's node has the pod's name by default.
 * @param {Launch} launch @returns {string} */
export function statusCommand(launch) {
  const { supervisor, name } = launch;
  if (supervisor === 'systemd') return systemctl(launch, 'status');
  if (supervisor === 'kubernetes') return `kubectl describe pod ${quoted(name)}`;
  return isContainer(launch) ? `${supervisor} ps --all` : 'pgrep -a aurora-node';
}

/** Returns a command that restarts the node, or undefined if it was started by hand.
 * @param {Launch} launch @returns {string|undefined} */
export function restartCommand(launch) {
  const { supervisor, name } = launch;
  if (supervisor === 'systemd') return systemctl(launch, 'restart');
  if (supervisor === 'kubernetes') return `kubectl delete pod ${quoted(name)}`;
  return isContainer(launch) ? `${supervisor} restart CONTAINER` : undefined;
}

/** Returns a command that runs `aurora` with access to the node's data directory.
 * @param {Launch} launch @param {string} words such as "key status" @returns {string} */
export function auroraCommand(launch, words) {
  const { supervisor, name, user_unit: isUserUnit } = launch;
  if (supervisor === 'kubernetes') return `kubectl exec ${quoted(name)} -- aurora ${words}`;
  if (isContainer(launch)) return `${supervisor} exec CONTAINER aurora ${words}`;
  const isSystem = supervisor === 'systemd' && !isUserUnit;
  const data = launch.data ?? (isSystem ? DEFAULT_DATA : 'DATA_DIR');
  return `${isSystem ? 'sudo ' : ''}aurora ${words}${
    data === DEFAULT_DATA ? '' : ` --data ${quoted(data)}`}`;
}
