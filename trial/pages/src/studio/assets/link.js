'use strict';
// The address of what the reader looks at: the step, the moment, the scene, and the scenario if he has changed it.
// All of it stands behind `#`, so no server gets it.

/**
 * `variant` is the number of a run that the page offers. `scenario` is the text of any other changed one. `size` has the
 * values of the sliders of the start page. `guess` is the number of the answer that the reader has chosen. In the studio,
 * `origin` and `version` say from which file `scenario` was made.
 * @typedef {{ step?: number, guess?: number, time?: number, scene?: string, partition?: string, size?: string, variant?: number, scenario?: string, what?: string,
 *   origin?: string, version?: string | null }} PageLink
 */

/** A longer scenario in a link is refused: a few compressed bytes can stand for gigabytes. */
const LONGEST_SCENARIO = 1 << 20;

/** @param {PageLink} link @returns {Promise<string>} */
async function fragmentOf({ step, guess, time, scene, partition, size, variant, scenario, what, origin, version }) {
  const parts = new URLSearchParams();
  if (step) parts.set('step', String(step));
  if (guess !== undefined) parts.set('guess', String(guess));
  if (time) parts.set('t', String(Math.ceil(time) / 1e6));
  if (scene) parts.set('scene', scene);
  if (partition) parts.set('p', partition);
  if (size) parts.set('size', size);
  if (variant !== undefined) parts.set('run', String(variant));
  else if (scenario) {
    const stream = new Blob([scenario]).stream().pipeThrough(new CompressionStream('deflate'));
    const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
    parts.set('did', (what ?? '').slice(0, 120));
    if (origin) parts.set('of', origin);
    if (version) parts.set('read', version);
    parts.set('s', btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join('')).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', ''));
  }
  return `#${parts}`;
}

/** Throws an error if the scenario in it is damaged. @param {string} fragment @returns {Promise<PageLink>} */
async function linkOf(fragment) {
  const parts = new URLSearchParams(fragment.replace(/^#/, ''));
  const number = (/** @type {string} */ name) => (Number(parts.get(name) ?? NaN) >= 0 ? Number(parts.get(name)) : undefined);
  const [packed, seconds] = [parts.get('s'), number('t')];
  const time = seconds === undefined ? undefined : Math.round(seconds * 1e6);
  const link = { step: number('step'), guess: number('guess'), time, scene: parts.get('scene') ?? undefined, partition: parts.get('p') ?? undefined, size: parts.get('size') ?? undefined, variant: number('run'), what: visible(parts.get('did') || 'changed by a link') };
  if (!packed) return link;
  try {
    const bytes = Uint8Array.from(atob(packed.replaceAll('-', '+').replaceAll('_', '/')), letter => letter.charCodeAt(0));
    const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate')).pipeThrough(new TextDecoderStream()).getReader();
    let scenario = '';
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      scenario += piece.value;
      if (scenario.length > LONGEST_SCENARIO) throw new RangeError();
    }
    return { ...link, scenario, origin: parts.get('of') ?? '', version: parts.get('read') };
  } catch {
    throw new Error('The scenario in this link is damaged or too large. Perhaps the link was cut off.');
  }
}

/** The link that the page was opened with. @param {Versions} versions tell what is wrong with it @returns {Promise<PageLink>} */
function followedLink(versions) {
  return linkOf(location.hash).catch(error => {
    versions.refuse(error);
    return linkOf(location.hash.replace(/\bs=[^&]*/, ''));
  });
}

/** Keeps the address up to date. */
class Address {
  /** @param {() => PageLink} current */
  constructor(current) {
    this.current = current;
    this.timer = 0;
    /** The address is left alone until the page has followed it. */
    this.isKept = false;
    /** The fragment that the page knows. Any other one is a pasted link that the page has yet to follow. @type {string | null} */
    this.known = location.hash;
    addEventListener('hashchange', () => (this.known = location.hash));
  }

  /** Opens the page anew when the reader pastes a link into its tab, so that nothing of the old page stays. */
  followPasted() {
    addEventListener('hashchange', () => {
      if (document.getElementById(location.hash.slice(1))) return;
      clearTimeout(this.timer);
      [this.isKept, this.known] = [false, null];
      location.reload();
    });
  }

  /** Browsers refuse many changes of the address in a short time. */
  changed() {
    clearTimeout(this.timer);
    if (this.isKept) this.timer = setTimeout(() => this.write(), 200);
  }

  async write() {
    const fragment = await fragmentOf(this.current());
    if (location.hash !== this.known) return;
    history.replaceState(null, '', fragment === '#' ? location.pathname + location.search : fragment);
    this.known = location.hash;
  }

  /** @param {HTMLElement} button says for a moment what has happened */
  async copy(button) {
    await this.write();
    const isCopied = await navigator.clipboard?.writeText(location.href).then(() => true, () => false);
    button.textContent = isCopied ? 'Copied' : 'See the address bar';
    setTimeout(() => (button.textContent = 'Copy link'), 2000);
  }
}
