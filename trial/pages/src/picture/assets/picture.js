'use strict';
// The picture of a cluster as one component: a film, a moment, and the controls that move it.

/**
 * What a page wants of its picture.
 * @typedef {object} PictureOptions
 * @property {boolean} [hasControls] whether it has buttons and a slider for the time
 * @property {(name: string) => NodeAction[]} [actions] what a tap on a node offers
 * @property {(time: number, isPlaying: boolean) => void} [moved] called when the picture has changed the moment
 * @property {(name: string) => void} [chosen] called when the reader has chosen a partition
 */

/** What the signs mean. */
const PICTURE_SIGNS = [
  ['Column', 'A broker, which is a server, with its log of one partition. New records come on top.'],
  ['Crown', 'The leader. It takes all records, and the followers copy them. A hollow crown: the broker only thinks that it leads.'],
  ['Numbered slab', 'A record. It keeps its number and colour from the producer to the reader. It is pale until it is safe.'],
  ['✓', 'The producer was told that the record is stored. Above the line, that is a risk.'],
  ['Line', 'The high watermark. All brokers that are in sync have the records below it.'],
  ['Chain', 'The brokers that are in sync: the ISR.'],
  ['Diamond', 'A controller. The solid one chooses the leaders. A bar fills while it misses a broker.'],
  ['Marks on the time', 'One for each acknowledgement, so that waiting is a gap. A red triangle is a fault, a red cross a loss.'],
  ['Red wall', 'The network is cut.'],
  ['What moves', 'Messages of the run. A blue dot: a follower says how much it has. A grey dot: a heartbeat.'],
];

class ClusterPicture {
  /** @param {HTMLElement} place @param {PictureOptions} options */
  constructor(place, options) {
    this.options = options;
    /** @type {Reel | null} */
    this.reel = null;
    /** @type {Caption[]} */
    this.captions = [];
    /** The moment, the one that is drawn while the picture glides to it, and the latest that the reader has seen. */
    this.time = 0;
    this.drawn = 0;
    this.seen = 0;
    /** Playing ends here, and then `stopped` is called. */
    this.stopAt = Infinity;
    this.stopped = () => {};
    this.isPlaying = false;
    /** Stands in the place of the captions. @type {string | null} */
    this.said = null;
    /** @type {LogZoom | null} */
    this.zoom = null;
    this.frames = { last: 0, isWanted: false, glow: 0, waited: 0, gliding: 0 };
    this.calm = matchMedia('(prefers-reduced-motion: reduce)');
    this.parts = this.build(place);
    const { actions } = options;
    this.targets = actions ? new NodeTargets(this.parts.stage, actions, () => this.play(false)) : null;
    new ResizeObserver(() => this.draw(0)).observe(this.parts.stage);
    document.documentElement.addEventListener('theme', () => this.draw(0));
  }

  /** @param {HTMLElement} place */
  build(place) {
    const button = (/** @type {string} */ sign, /** @type {string} */ name, /** @type {() => void} */ does) => {
      const made = element('button', { 'aria-label': name, title: name }, sign);
      made.addEventListener('click', does);
      return made;
    };
    const [canvas, strip] = [element('canvas', { role: 'img' }), element('canvas', { 'aria-hidden': 'true' })];
    const stage = element('div', { class: 'stage' }, canvas);
    const play = button('▶', 'Play', () => this.play(!this.isPlaying));
    const slider = element('input', { type: 'range', min: '0', step: '1000', 'aria-label': 'Moment' });
    slider.addEventListener('input', () => this.move(Number(slider.value)));
    const clock = element('span', { class: 'clock' });
    const [back, next] = [button('‹', 'Moment before', () => this.step(-1)), button('›', 'Next moment', () => this.step(1))];
    const controls = element('div', { class: 'controls' }, back, play, next, element('div', { class: 'time' }, strip, slider), clock);
    controls.hidden = !this.options.hasControls;
    const pick = element('select', { 'aria-label': 'Partition in the picture' });
    pick.addEventListener('change', () => {
      this.choose(pick.value);
      this.options.chosen?.(pick.value);
    });
    const [caption, members, leftOut] = [element('p', { class: 'caption', 'aria-live': 'polite' }), element('div', { class: 'cards' }), element('span', {})];
    const signs = element('details', {}, element('summary', {}, 'What the signs mean'), element('dl', {}, ...PICTURE_SIGNS.flatMap(([sign, text]) => [element('dt', {}, sign), element('dd', {}, text)])));
    const foot = element('div', { class: 'foot' }, pick, leftOut, signs);
    place.classList.add('picture');
    place.replaceChildren(stage, caption, members, controls, foot);
    return { stage, canvas, strip, play, slider, clock, pick, caption, members, leftOut };
  }

  /** Shows another film. The moment and the partition stay, as far as it has them. @param {Film} film */
  show(film) {
    if (this.reel?.film === film) return;
    const { pick } = this.parts;
    const names = film.partitions.map(({ name }) => name);
    const name = this.reel?.name ?? '';
    pick.replaceChildren(...[...names].sort(byNameOrder).map(it => element('option', {}, it)));
    pick.hidden = names.length < 2;
    this.use(new Reel(film, Math.max(0, names.indexOf(name))));
  }

  /** Shows a partition. Returns whether the film has it. @param {string} name */
  choose(name) {
    const nth = this.reel?.film.partitions.findIndex(it => it.name === name) ?? -1;
    if (this.reel && nth >= 0 && this.reel.name !== name) this.use(new Reel(this.reel.film, nth));
    return nth >= 0;
  }

  /** @param {Reel} reel */
  use(reel) {
    [this.reel, this.captions, this.zoom] = [reel, Captions.of(reel), null];
    this.parts.pick.value = reel.name;
    this.parts.slider.max = String(reel.film.end);
    this.seen = this.drawn = this.time = Math.min(this.time, reel.film.end);
    this.draw(0);
  }

  /** Goes to a moment. If it `glides`, it shows the way there, and its last part slowly. @param {number} time */
  go(time, glides = false) {
    if (time === this.time) return;
    this.time = Math.max(0, Math.min(this.reel?.film.end ?? Infinity, time));
    this.seen = Math.max(this.seen, this.time);
    this.frames.gliding = glides && this.time > this.drawn && !this.calm.matches ? 1.4 : 0;
    if (!this.frames.gliding) [this.drawn, this.zoom] = [this.time, null];
    this.draw(0);
    this.wake();
  }

  /** The reader goes to a moment. @param {number} time */
  move(time, glides = false) {
    this.said = null;
    this.play(false);
    this.go(Math.min(time, this.stopAt), glides);
    this.options.moved?.(this.time, false);
    if (this.time >= this.stopAt) this.stopped();
  }

  /** @param {1 | -1} direction */
  step(direction) {
    const to = direction > 0 ? this.captions.find(({ at }) => at > this.time) : this.captions.findLast(({ at }) => at < this.time);
    this.move(to?.at ?? (direction > 0 ? Infinity : 0), true);
  }

  /** @param {boolean} plays */
  play(plays) {
    if (plays === this.isPlaying || !this.reel) return;
    const first = this.captions[0]?.at ?? 0;
    if (plays && (this.time >= Math.min(this.reel.film.end, this.stopAt) || this.time < first)) this.go(first);
    [this.isPlaying, this.drawn, this.frames.gliding, this.frames.waited] = [plays, this.time, 0, 0];
    if (plays) this.said = null;
    const { play } = this.parts;
    [play.textContent, play.ariaLabel, play.title] = plays ? ['❚❚', 'Pause', 'Pause'] : ['▶', 'Play', 'Play'];
    if (!plays) this.options.moved?.(this.time, false);
    this.wake();
  }

  wake() {
    if (this.frames.isWanted) return;
    [this.frames.isWanted, this.frames.last] = [true, performance.now()];
    requestAnimationFrame(now => this.frame(now));
  }

  /** @param {number} now */
  frame(now) {
    const { frames } = this;
    const passed = Math.max(0, Math.min(now - frames.last, 100)) / 1000;
    [frames.isWanted, frames.glow] = [false, 0];
    if (this.isPlaying) this.advance(passed);
    else if (frames.gliding) {
      // What is left shrinks by the same factor in each frame, down to the time of one message.
      const [left, least] = [this.time - this.drawn, Math.min(this.time - this.drawn, (this.reel?.usual ?? 1000) / 4)];
      const part = Math.min(1, passed / frames.gliding);
      frames.gliding = Math.max(0, frames.gliding - passed);
      this.drawn = frames.gliding && left ? this.time - left * (least / left) ** part : this.time;
    }
    if (this.draw(passed) || this.isPlaying || frames.gliding) this.wake();
    frames.last = now;
  }

  /** Lets `passed` seconds of the reader's time go by. @param {number} passed */
  advance(passed) {
    const end = Math.min(this.reel?.film.end ?? 0, this.stopAt);
    const { speed, until } = new Tempo(this.captions, this.reel?.film.end ?? 0).at(this.time);
    if (this.calm.matches) {
      // Nothing moves: the picture goes from one caption to the next.
      const [caption, next] = [this.captions.findLast(({ at }) => at <= this.time), this.captions.find(({ at }) => at > this.time)];
      this.frames.waited += passed;
      if (this.frames.waited > (caption ? Tempo.reading(caption) + 1 : 0)) [this.time, this.frames.waited] = [Math.min(next?.at ?? end, end), 0];
    } else [this.time, this.frames.glow] = [Math.min(this.time + speed * passed, until, end), speed * 0.3];
    [this.drawn, this.seen] = [this.time, Math.max(this.seen, this.time)];
    this.options.moved?.(this.time, true);
    if (this.time < end) return;
    this.play(false);
    if (this.time >= this.stopAt) this.stopped();
  }

  /** Draws the picture, `passed` seconds after the last one. Returns whether its zoom still changes. @param {number} passed */
  draw(passed) {
    const { reel, parts, drawn: time } = this;
    const { clientWidth: width, clientHeight: height } = parts.stage;
    if (!reel || !width) return false;
    const layout = new PictureLayout(reel, width, height, parseFloat(getComputedStyle(document.documentElement).fontSize));
    const state = reel.at(time);
    const [aim, old] = [layout.aim(state), this.zoom];
    const isFar = old !== null && !this.calm.matches && Math.abs(aim.low - old.low) + Math.abs(aim.row - old.row) > 0.02;
    const part = 1 - Math.exp(-passed / 0.2);
    const zoom = isFar && Math.abs(aim.low - old.low) < 40 ? { low: old.low + (aim.low - old.low) * part, row: old.row + (aim.row - old.row) * part } : aim;
    this.zoom = zoom;
    drawScene({ brush: new Brush(parts.canvas, width, height), layout, reel, state, time, zoom, glow: this.frames.glow });
    this.targets?.place(layout, state);
    this.tell(layout, state);
    return isFar;
  }

  /** Brings all words up to date. @param {PictureLayout} layout @param {FilmState} state */
  tell(layout, state) {
    const { parts } = this;
    const { reel } = layout;
    const set = (/** @type {HTMLElement} */ part, /** @type {string} */ text) => part.textContent === text || (part.textContent = text);
    const caption = this.captions.findLast(({ at }) => at <= this.time);
    set(parts.caption, this.said ?? caption?.text ?? '');
    parts.caption.classList.toggle('bad', this.said === null && caption?.kind === 'loss');
    set(parts.leftOut, layout.leftOut());
    const brokers = reel.brokers.filter(node => reel.holders.includes(node)).map(node => `${reel.nameOf(node)}: ${brokerRole(reel, state, node)}, its log ends at ${state.replica(node).end}.`);
    parts.canvas.ariaLabel = `${reel.name || 'The cluster'}. ${brokers.join(' ')} The high watermark is at ${state.safe}. Lost records: ${state.lost.size}.`;
    const cards = element('div', {}, ...memberCards(reel, this.drawn));
    if (cards.innerHTML !== parts.members.innerHTML) parts.members.replaceChildren(...cards.childNodes);
    if (!this.options.hasControls) return;
    const clock = `${(this.time / 1e6).toFixed(2)} s`;
    [parts.slider.value, parts.slider.ariaValueText] = [String(this.time), clock];
    // The glow is the time of a third of a second.
    set(parts.clock, this.isPlaying && this.frames.glow && this.frames.glow < 60_000 ? `${clock}\nslow motion` : clock);
    drawStrip(parts.strip, reel, this.captions, this.seen);
  }

  /** A picture of one moment that does not move, for paper. @param {Film} film @param {string} partition @param {number} time @param {number} width @param {number} height */
  static still(film, partition, time, width, height) {
    const reel = new Reel(film, Math.max(0, film.partitions.findIndex(({ name }) => name === partition)));
    const [canvas, layout] = [element('canvas', { 'aria-hidden': 'true' }), new PictureLayout(reel, width, height, 16)];
    const state = reel.at(time);
    drawScene({ brush: new Brush(canvas, width, height), layout, reel, state, time, zoom: layout.aim(state), glow: 0 });
    return element('div', { class: 'picture' }, canvas, element('div', { class: 'cards' }, ...memberCards(reel, time)));
  }
}
