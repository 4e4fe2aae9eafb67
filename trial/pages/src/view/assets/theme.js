'use strict';
// Light or dark: as the reader's system has it, until the reader chooses. Paper is always light.

/** @param {boolean} dark */
function setTheme(dark) {
  document.documentElement.classList.toggle('dark', dark);
  document.documentElement.dispatchEvent(new Event('theme'));
}

function changeTheme() {
  const { classList } = document.documentElement;
  classList.add('chosen');
  setTheme(!classList.contains('dark'));
}

/** Must be called before the page listens for `beforeprint`, so that the theme changes before the page is drawn. */
function followTheme() {
  const { classList } = document.documentElement;
  const system = matchMedia('(prefers-color-scheme: dark)');
  const follow = () => classList.contains('chosen') || setTheme(system.matches);
  system.addEventListener('change', follow);
  follow();
  let before = false;
  addEventListener('beforeprint', () => {
    before = classList.contains('dark');
    setTheme(false);
  });
  addEventListener('afterprint', () => setTheme(before));
}
