'use strict';
// Buttons that lie on the nodes of the picture, for fingers, keyboards and screen readers, and the menu of each.

/** What can be done to a node. @typedef {{ text: string, hint: string, run: () => void }} NodeAction */

class NodeTargets {
  /**
   * @param {HTMLElement} stage the element that the canvas fills
   * @param {(name: string) => NodeAction[]} actions
   * @param {() => void} opened called before a menu opens
   */
  constructor(stage, actions, opened) {
    this.stage = stage;
    this.actions = actions;
    this.opened = opened;
    /** By the names of the nodes. @type {Map<string, HTMLButtonElement>} */
    this.buttons = new Map();
    this.menu = element('div', { class: 'menu', role: 'menu', hidden: '' });
    /** @type {HTMLButtonElement | null} */
    this.open = null;
    stage.append(this.menu);
    document.addEventListener('pointerdown', ({ target }) => {
      if (target instanceof Element && !target.closest('.target, .menu')) this.close();
    });
    stage.addEventListener('keydown', event => this.key(event));
  }

  /** Puts a button on each node, and says in its name what the node is. @param {Reel} reel @param {Sheet['places']} places */
  place(reel, places) {
    const shown = new Set();
    for (const [node, { box, role }] of places) {
      const name = reel.nameOf(node);
      const button = this.buttons.get(name) ?? this.add(name);
      shown.add(name);
      Object.assign(button.style, { left: `${box.x}px`, top: `${box.y}px`, width: `${box.width}px`, height: `${box.height}px` });
      const label = `${name}, ${role}. Break it`;
      if (button.ariaLabel !== label) button.ariaLabel = label;
    }
    for (const [name, button] of this.buttons) {
      if (!shown.has(name) && this.buttons.delete(name)) button.remove();
    }
  }

  /** @param {string} name */
  add(name) {
    const button = element('button', { class: 'target', 'data-node': name, 'aria-haspopup': 'menu', 'aria-expanded': 'false' });
    button.addEventListener('click', () => (this.open === button ? this.close() : this.show(name, button)));
    this.buttons.set(name, button);
    this.menu.before(button);
    return button;
  }

  /** @param {string} name @param {HTMLButtonElement} button */
  show(name, button) {
    const { menu, stage } = this;
    this.close();
    this.opened();
    const items = this.actions(name).map(({ text, hint, run }) => {
      const item = element('button', { role: 'menuitem' }, text, element('small', {}, hint));
      item.addEventListener('click', () => {
        this.close()?.focus({ preventScroll: true });
        run();
      });
      return item;
    });
    menu.replaceChildren(...items);
    [menu.hidden, menu.ariaLabel, button.ariaExpanded, this.open] = [false, name, 'true', button];
    const within = (/** @type {number} */ wanted, /** @type {number} */ room) => `${Math.max(0, Math.min(wanted, room))}px`;
    menu.style.left = within(button.offsetLeft + (button.offsetWidth - menu.offsetWidth) / 2, stage.clientWidth - menu.offsetWidth);
    menu.style.top = within(button.offsetTop + Math.min(button.offsetHeight, 48), stage.clientHeight - menu.offsetHeight);
    items[0]?.focus({ preventScroll: true });
  }

  /** Returns the button whose menu was open. */
  close() {
    const { open } = this;
    if (open) [this.menu.hidden, open.ariaExpanded, this.open] = [true, 'false', null];
    return open;
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    if (!this.open) return;
    const items = [...this.menu.querySelectorAll('button')];
    const by = { ArrowDown: 1, ArrowUp: items.length - 1 }[event.key];
    if (by !== undefined) items[(items.indexOf(/** @type {HTMLButtonElement} */ (document.activeElement)) + by) % items.length].focus();
    else if (event.key === 'Escape' || event.key === 'Tab') this.close()?.focus();
    else return;
    event.preventDefault();
    event.stopPropagation();
  }
}
