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
    /** The fault whose form is open. Its place tells it from another one while the reader types the same id. */
    this.fault = { id: '', nth: -1 };
    /** Stands in the place of forms on a page that cannot run scenarios. @type {string | null} */
    this.note = null;
    /** The text that the forms show. A run does not draw them anew. @type {string | null} */
    this.drawn = null;
    this.said = element('p', {});
    this.fields = element('div', {});
    body.replaceChildren(this.said, this.fields);
  }

  /** @param {Catalogue} catalogue */
  use(catalogue) {
    this.forms = new Forms(catalogue, this.versions);
    this.draw();
  }

  /** Opens the form of a fault. @param {string} id */
  choose(id) {
    [this.fault, this.drawn] = [{ id, nth: -1 }, null];
    this.draw();
    const first = /** @type {HTMLElement | null} */ (this.body.querySelector('.fault-form select, .fault-form input'));
    first?.focus();
    first?.scrollIntoView({ block: 'nearest' });
  }

  draw() {
    const { forms, fields, versions: { current, typing } } = this;
    const isUsable = isRecord(current.content);
    const unusable = `${current.mistake ?? 'The text is not a JSON object.'} Fix the text, or undo the change.`;
    this.said.textContent = !forms ? (this.note ?? 'The forms are loading …') : isUsable ? '' : unusable;
    [this.said.hidden, fields.inert] = [!this.said.textContent, !isUsable];
    if (!forms || !isUsable || current.text === this.drawn) return;
    const content = (forms.content = forms.withStandardNames(current.content));
    const { schema } = forms.catalogue;
    const isTyping = typing !== '' && typing === /** @type {HTMLElement | null} */ (document.activeElement)?.dataset.path;
    if (redraw(fields, [this.faults(content, schema), ...this.sections(content, schema)], isTyping)) this.drawn = current.text;
  }

  /** @param {any} content @param {Schema} schema */
  faults(content, schema) {
    const { versions } = this;
    const forms = /** @type {Forms} */ (this.forms);
    const faults = listIn(content.faults);
    const ids = faults.map(fault => valueText(fault?.id));
    const { id, nth: was } = this.fault;
    const nth = was >= 0 && (ids[was] === id || versions.typing === `faults/${was}/id`) ? was : id ? ids.indexOf(id) : -1;
    this.fault = { id: ids[nth] ?? id, nth };
    const pick = element('select', { 'aria-label': 'Fault', 'data-key': 'fault' });
    pick.append(element('option', { value: '' }, faults.length ? 'Choose a fault …' : 'There are no faults'));
    faults.forEach((fault, place) => pick.append(element('option', { value: ids[place] }, `${visible(ids[place])}: ${actionText(fault)}`)));
    pick.selectedIndex = nth + 1;
    pick.addEventListener('change', () => this.choose(pick.value));
    const add = buttonFor('Add a fault', { id: 'add-fault' }, () => {
      this.fault = { id: freshId(versions, 'fault'), nth: -1 };
      const node = forms.named('node', { $ref: '#/$defs/Selector' }, '');
      versions.change([addedFault(versions, { id: this.fault.id, when: { at: '3s' }, do: { pause: { node } }, for: '1s' })], 'a fault added');
    });
    const made = element('div', { class: 'fault-form' }, element('p', {}, pick, ' ', add));
    if (nth < 0) return made;
    const path = ['faults', String(nth)];
    const remove = element('button', {}, 'Remove this fault');
    remove.addEventListener('click', () => forms.set(path, null, `${ids[nth]} removed`));
    made.append(forms.control(schema.$defs.Fault, faults[nth], path, 'fault'), element('p', {}, remove));
    return made;
  }

  /** @param {any} content @param {Schema} schema */
  sections(content, schema) {
    const forms = /** @type {Forms} */ (this.forms);
    const named = PARTS.map(([key]) => key);
    const others = Object.keys(schema.properties).filter(key => ![...named, 'faults', '$schema', 'version', 'origin'].includes(key));
    const open = [...this.fields.querySelectorAll('[open] > summary')].map(summary => summary.textContent);
    const section = (/** @type {string} */ title, /** @type {() => HTMLElement} */ fill) => {
      const made = element('details', {}, element('summary', { 'data-key': title }, title));
      // Only what is open is made: a large scenario has thousands of values.
      const show = () => made.open && made.childElementCount === 1 && made.append(fill());
      made.open = open.includes(title);
      show();
      made.addEventListener('toggle', show);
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
    if (key === 'nemesis') return { between: ['2s', '8s'], every: '2s', weights: { crash: 2, pause: 1, network_partition: 1 } };
    return /** @type {Forms} */ (this.forms).example(schema.properties[key]);
  }
}
