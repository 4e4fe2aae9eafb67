'use strict';
// The panel that changes the scenario: the faults first, then everything else that the format has.

/** The parts of a scenario, with the names of their sections. @type {[string, string][]} */
const PARTS = [
  ['workload', 'Producers and consumers'],
  ['topology', 'Nodes, topics and settings'],
  ['phases', 'Length of the run'],
  ['nemesis', 'Random faults'],
];

class ChangePanel {
  /**
   * @param {Versions} versions
   * @param {HTMLElement} body
   */
  constructor(versions, body) {
    this.versions = versions;
    this.body = body;
    /** @type {Forms | null} */
    this.forms = null;
    /** The id of the fault whose form is open. */
    this.fault = '';
    /** Stands in the place of forms on a page that cannot run scenarios. @type {string | null} */
    this.note = null;
    /** The sections that are open. @type {Set<string>} */
    this.open = new Set();
  }

  /** @param {Catalogue} catalogue */
  use(catalogue) {
    this.forms = new Forms(catalogue, (edits, what) => this.versions.change(edits, what));
    this.draw();
  }

  /** Opens the form of a fault. @param {string} id */
  choose(id) {
    this.fault = id;
    this.draw();
    const first = /** @type {HTMLElement | null} */ (this.body.querySelector('.fault-form select, .fault-form input'));
    first?.focus();
    first?.scrollIntoView({ block: 'nearest' });
  }

  draw() {
    const { forms } = this;
    const { content } = this.versions.current.answer;
    if (!forms || !content) {
      const text = forms ? 'The file is not JSON. Undo the change, or fix the text.' : (this.note ?? 'The forms are loading …');
      return this.body.replaceChildren(element('p', {}, text));
    }
    // What was typed stays until its run is there.
    if (this.versions.busy && this.body.querySelector('.fault-form')) return;
    forms.content = content;
    const focus = /** @type {HTMLElement | null} */ (document.activeElement)?.dataset.path;
    const schema = forms.catalogue.schema;
    this.body.replaceChildren(this.faults(content, schema), ...this.sections(content, schema));
    // The control that was used may have been drawn anew.
    if (focus) /** @type {HTMLElement | null} */ (this.body.querySelector(`[data-path="${CSS.escape(focus)}"]`))?.focus();
  }

  /** @param {any} content @param {Schema} schema */
  faults(content, schema) {
    const forms = /** @type {Forms} */ (this.forms);
    const faults = Array.isArray(content.faults) ? content.faults : [];
    const pick = element('select', { 'aria-label': 'Fault' });
    pick.append(element('option', { value: '' }, faults.length ? 'Choose a fault …' : 'There are no faults'));
    for (const fault of faults) pick.append(element('option', { value: fault.id }, `${visible(String(fault.id))}: ${actionText(fault)}`));
    const nth = faults.findIndex((/** @type {any} */ fault) => fault.id === this.fault);
    pick.value = nth < 0 ? '' : this.fault;
    pick.addEventListener('change', () => this.choose(pick.value));
    const add = element('button', { id: 'add-fault' }, 'Add a fault');
    add.addEventListener('click', () => {
      const id = freshId(this.versions, 'fault');
      this.fault = id;
      const node = forms.named('node', { $ref: '#/$defs/Selector' }, '');
      const fault = { id, when: { at: '3s' }, do: { pause: { node } }, for: '1s' };
      this.versions.change([{ path: ['faults', String(faults.length)], value: JSON.stringify(fault) }], 'a fault added');
    });
    const made = element('div', { class: 'fault-form' }, element('p', {}, pick, ' ', add));
    if (nth < 0) return made;
    const path = ['faults', String(nth)];
    const remove = element('button', {}, 'Remove this fault');
    remove.addEventListener('click', () => forms.set(path, null, `${this.fault} removed`));
    made.append(forms.control(schema.$defs.Fault, faults[nth], path, 'fault'), element('p', {}, remove));
    return made;
  }

  /** @param {any} content @param {Schema} schema */
  sections(content, schema) {
    const forms = /** @type {Forms} */ (this.forms);
    const named = PARTS.map(([key]) => key);
    const others = Object.keys(schema.properties).filter(key => ![...named, 'faults', '$schema', 'version', 'origin'].includes(key));
    const section = (/** @type {string} */ title, /** @type {() => HTMLElement} */ fill) => {
      const made = element('details', {}, element('summary', {}, title));
      // Only what is open is made: a large scenario has thousands of values.
      const show = () => made.open && made.childElementCount === 1 && made.append(fill());
      made.open = this.open.has(title);
      show();
      made.addEventListener('toggle', () => {
        this.open[made.open ? 'add' : 'delete'](title);
        show();
      });
      return made;
    };
    const parts = PARTS.map(([key, title]) =>
      section(title, () => {
        if (content[key] !== undefined) return forms.control(schema.properties[key], content[key], [key], key);
        const add = element('button', {}, `Add ${title.toLowerCase()}`);
        add.addEventListener('click', () => forms.set([key], this.begin(key, schema), `${key} added`));
        return add;
      }),
    );
    const rest = { ...schema, properties: Object.fromEntries(others.map(key => [key, schema.properties[key]])) };
    const topology = content.topology ?? {};
    const short = section('Racks and threads', () => element('div', {}, racksForm(forms, topology), threadsForm(forms, topology)));
    return [...parts.slice(0, 2), short, ...parts.slice(2), section('Seed, checks and the rest', () => forms.object(rest, content, [], 'scenario'))];
  }

  /** A part to begin with. @param {string} key @param {Schema} schema */
  begin(key, schema) {
    if (key === 'nemesis') return { between: ['2s', '8s'], every: '2s', weights: { crash: 2, pause: 1, cut: 1 } };
    return /** @type {Forms} */ (this.forms).example(schema.properties[key]);
  }
}
