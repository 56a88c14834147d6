// SPDX-License-Identifier: Apache-2.0
/* react-chat.jsx - a video chat made with PeerJS and React. StrictMode mounts the component twice,
 * so the same peer id is requested twice in a row */
import { Peer } from 'peerjs';
import { StrictMode, useEffect, useRef, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { iceServers, settings } from './settings.js';

const { hostname: host, port, pathname: path } = new URL(settings.server);
const camera = () => navigator.mediaDevices.getUserMedia({ video: true, audio: true });

/** @param {{me: string, friend?: string}} names */
function VideoChat({ me, friend }) {
  const [state, setState] = useState('offline');
  const video = useRef(null);

  useEffect(() => {
    const peer = new Peer(me, { host, port, path, config: { iceServers } });
    const show = (call) => call.on('stream', (stream) => { video.current.srcObject = stream; });
    peer.on('open', async () => {
      setState('online');
      if (friend) show(peer.call(friend, await camera()));
    });
    peer.on('call', async (call) => {
      show(call);
      call.answer(await camera());
    });
    peer.on('error', (error) => setState(error.type));
    return () => peer.destroy();
  }, [me, friend]);

  return <><p id="state">{state}</p><video ref={video} autoPlay playsInline /></>;
}

createRoot(document.body.appendChild(document.createElement('main')))
  .render(<StrictMode><VideoChat me={settings.me} friend={settings.friend} /></StrictMode>);
