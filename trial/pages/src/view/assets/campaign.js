'use strict';
// The page of a campaign: light or dark, and large letters. Everything else is HTML.

{
  const actions = {
    large: () => document.documentElement.classList.toggle('large'),
    theme: changeTheme,
  };
  followTheme();
  for (const [id, run] of Object.entries(actions)) {
    const button = document.getElementById(id);
    if (!button) continue;
    button.hidden = false;
    button.addEventListener('click', run);
  }
  document.addEventListener('keydown', event => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'l') actions.large();
    if (event.key === 't') actions.theme();
  });
}
