// SPDX-License-Identifier: Apache-2.0
/* agents.mjs - three agents that use the official MCP clients: one for protocol versions with
 * sessions, one for those without, and one over stdio. Prints what each tool returns, as lines of
 * JSON.
 *
 * Usage: node agents.mjs NODE OTHER-NODE AURORA */
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { Client as OldClient } from '@modelcontextprotocol/sdk/client/index.js';
import * as old from '@modelcontextprotocol/sdk/client/streamableHttp.js';

const [one, other, aurora] = process.argv.slice(2);
const about = { name: 'test', version: '1' };

/** @typedef {{connect: Function, listTools: Function, callTool: Function}} AnyClient */

/** @param {AnyClient} client @param {unknown} transport */
async function agent(client, transport) {
  await client.connect(transport);
  const { tools } = await client.listTools();
  if (tools.length !== 5) throw new Error(`there are ${tools.length} tools`);
  /** @param {string} name @param {Record<string, unknown>} [args] @param {object} [options] */
  return async (name, args = {}, options = undefined) => {
    const call = { name, arguments: args };
    const { content, isError } = await client.callTool(call, undefined, options);
    const { text } = content[0];
    process.stdout.write(`${JSON.stringify([name, isError ? 'error' : 'done', text])}\n`);
  };
}

const modern = () => new Client(about, { versionNegotiation: { mode: 'auto' } });
const kaiHttp = new old.StreamableHTTPClientTransport(new URL(`${one}/mcp/kai`));
const kai = await agent(new OldClient(about), kaiHttp);
const mia = await agent(modern(), new StreamableHTTPClientTransport(new URL(`${other}/mcp/mia`)));
const stdio = { command: aurora, args: ['mcp', '--name', 'lin', '--node', other] };
const lin = await agent(modern(), new StdioClientTransport(stdio));

await kai('set_status', { doing: 'fixing the tests' });
await lin('list_peers');
await mia('ask', { to: 'review', task: 'int main(){}' });
await mia('send_message', { to: 'kai', text: 'May I rebase?' });
await kai('read_messages');
const next = lin('read_messages', { wait: true });
await kai('send_message', { to: 'lin', text: 'At one.' });
await next;
await lin('read_messages'); // has the message if the call above has only announced it
process.exit(0);
