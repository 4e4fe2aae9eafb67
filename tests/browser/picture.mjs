// Takes a picture of a page: node picture.mjs PAGE.html PICTURE.png [dark] [1440x1000] [#FRAGMENT] [key ...]
// A key such as `/txn.state PrepareAbort` goes to the first event with these words.

import { Chromium } from './chromium.mjs';

const [page, picture, ...rest] = process.argv.slice(2);
const fragment = rest.find(word => word.startsWith('#')) ?? '';
const size = rest.find(word => /^\d+x\d+$/.test(word)) ?? '1440x1000';
const [width, height] = size.split('x').map(Number);
const keys = rest.filter(word => !['dark', fragment, size].includes(word));
// The page of a run unpacks its data after it is loaded. Other pages do not have the element #view.
const ready = `document.readyState === "complete" &&
  (!document.querySelector("#top") || document.documentElement.dataset.ready) &&
  (Boolean(window.trial) || !document.querySelector("#view") || document.querySelector("#notes .bad") !== null)`;
const browser = await Chromium.start();
const tab = await browser.open(page, { fragment, ready, width, height, dark: rest.includes('dark') });
// An open plot would push the moment of a fragment out of the picture.
if (fragment) await tab.value('document.querySelector("#plot")?.removeAttribute("open")');
for (const key of keys) {
  const words = JSON.stringify(key.slice(1));
  if (/^\/./.test(key)) await tab.value(`findEvent(trial.run, ${words}, 0, () => true).then(it => trial.steps.to(it))`);
  else await tab.press(key);
}
await tab.value('new Promise(resume => requestAnimationFrame(() => requestAnimationFrame(() => resume(1))))');
await tab.picture(picture);
if (tab.complaints.length) console.error(tab.complaints.join('\n'));
await browser.stop();
