'use strict';
// One run on the page: its canvases and panels. A page has one run or two.

class Side {
  /**
   * @param {Run} run
   * @param {string} name `A` or `B` if there are two runs, else empty
   */
  constructor(run, name = '') {
    this.run = run;
    this.name = name;
    /** The end of the ids of its elements. */
    this.suffix = name === 'B' ? '-b' : '';
    this.states = new States(run);
    this.view = new View(run);
    this.steps = new Steps(this.view);
    this.lanes = new LaneCanvas(this.part('lanes'), this.view, this.states, name);
    this.overview = new Overview(this.part('overview'), this.lanes);
    this.threads = new ThreadCanvas(this.part('threads'), this.lanes);
    this.owners = new OwnerCanvas(this.part('owners'), this.lanes, this.states);
    /** What the panels show now. */
    this.shown = '';
    this.searches = 0;
    /** @type {ProgramPanel | null} */
    this.programs = null;
    // Trial's own clients only act before and after the run.
    run.lanes.forEach(({ role }, lane) => role === 'staff' && this.view.hidden.add(lane));
  }

  /** The element of this run with this id. @param {string} id @returns {any} */
  part(id) {
    return byId(id + this.suffix);
  }

  /** Fills what does not depend on the moment. */
  begin() {
    const { partitions } = this.run.about.state;
    const order = partitions
      .map((_, nth) => nth)
      .sort(
        (a, b) =>
          Number(partitions[a].internal) - Number(partitions[b].internal) ||
          byNameOrder(partitions[a].name, partitions[b].name),
      );
    const select = this.part('partition');
    select.append(...order.map(nth => element('option', { value: String(nth) }, partitions[nth].name)));
    select.addEventListener('change', () => {
      this.view.partition = Number(select.value);
      this.view.changed();
    });
    this.part('why-body').replaceChildren(...explanation(this.run));
    if (this.run.about.programs) this.programs = new ProgramPanel(this, this.run.about.programs);
    this.part('search').addEventListener('submit', (/** @type {Event} */ event) => {
      event.preventDefault();
      this.search();
    });
    this.part('query').addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
      if (event.key === 'Escape') this.part('lanes').focus();
    });
  }

  /** What the reader must know of the data. @returns {string[]} */
  notes() {
    const { notes, left_out: leftOut, messages } = this.run.about;
    const all = [...notes];
    if (leftOut) all.push(`${leftOut} Another part: trial view --from 3s --to 5s.`);
    if (messages.left_out)
      all.push(`${grouped(messages.left_out)} messages at the end are left out. A shorter range (--from, --to) has all.`);
    return all.map(note => (this.name ? `${this.name}: ${note}` : note));
  }

  drawCanvases() {
    this.lanes.draw();
    this.threads.draw();
    this.owners.draw();
    this.overview.draw();
  }

  /** Whether the panels show another moment or partition than the view. */
  isOld() {
    return this.shown !== `${this.view.moment} ${this.view.partition}`;
  }

  /** Builds the panels for the moment, except the metrics. */
  drawPanels() {
    const { run, states, view } = this;
    this.shown = `${view.moment} ${view.partition}`;
    this.part('partition').value = String(view.partition);
    this.part('logs-body').replaceChildren(...logsAt(run, states, view, boxesIn(this.part('logs'))));
    this.part('quorum').replaceChildren(clusterAt(run, states, view));
    this.part('queues').replaceChildren(...threadsAt(run, view));
    this.part('groups').replaceChildren(...groupsAt(run, states, view));
    this.part('transactions').replaceChildren(...transactionsAt(run, states, view));
    this.part('causes').replaceChildren(...causesOf(run, view));
    this.programs?.draw();
    const events = this.part('events-body');
    events.replaceChildren(eventsAround(run, view));
    const current = events.querySelector('[aria-current]');
    if (current) events.scrollTop = current.offsetTop - events.clientHeight / 2;
  }

  drawMetrics() {
    const body = this.part('metrics-body');
    body.replaceChildren(...metricsAt(this.run, this.states, this.view));
    body.dataset.moment = String(this.view.moment);
  }

  /** An event in one line. @param {number} event */
  sentence(event) {
    const { run } = this;
    const [kind, about] = run.about.events.kinds[run.shapes[run.shapeOf[event]].kind];
    const number = grouped(event + run.about.first);
    const meaning = remarkOn(run, event) || about;
    const text = `${laneOf(run, event).name}  ${kind} ${textOf(run, event)}  #${number}${meaning ? `  ${meaning}` : ''}`;
    return `${this.name}${this.name && '  '}${seconds(run.times[event], 1)}  ${text}`;
  }

  async search() {
    const search = ++this.searches;
    const found = this.part('found');
    found.textContent = 'Searching…';
    const from = Math.max(0, this.view.moment);
    const event = await findEvent(this.run, this.part('query').value, from, () => search === this.searches);
    if (search !== this.searches) return;
    found.textContent = event < 0 ? 'No event has all these words.' : `#${grouped(event + this.run.about.first)}`;
    this.steps.jump(event);
  }
}
