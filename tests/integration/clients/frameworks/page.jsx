// SPDX-License-Identifier: Apache-2.0
/* page.jsx - runs the documentation's React and Vue examples, and its example of a service
 * worker */
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { createApp } from 'vue';
import Agents from 'printed/Agents.vue';
import Printers from 'printed/Printers.jsx';

const room = () => document.body.appendChild(document.createElement('main'));

createRoot(room()).render(<StrictMode><Printers /></StrictMode>);
createApp(Agents).mount(room());

await navigator.serviceWorker.register('/worker.js', { type: 'module' });
await navigator.serviceWorker.ready;
/* The service worker only serves pages that were opened after it started, so reload if
 * necessary. */
if (navigator.serviceWorker.controller) room().textContent = await (await fetch('/tabs')).text();
else location.reload();
