// SPDX-License-Identifier: Apache-2.0
/* editor.js - a collaborative editor made with Yjs, y-webrtc and CodeMirror, whose users meet in a
 * room with a password */
import { EditorView, basicSetup } from 'codemirror';
import { yCollab } from 'y-codemirror.next';
import { WebrtcProvider } from 'y-webrtc';
import * as Y from 'yjs';
import { iceServers, settings } from './settings.js';

const { server, room, me, password } = settings;
const document_ = new Y.Doc();
const provider = new WebrtcProvider(room, document_, {
  signaling: [server], password, peerOpts: { config: { iceServers } },
});
provider.awareness.setLocalStateField('user', { name: me });

const text = document_.getText('codemirror');
new EditorView({
  doc: text.toString(),
  extensions: [basicSetup, yCollab(text, provider.awareness)],
  parent: document.body,
});
