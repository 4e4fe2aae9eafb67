'use strict';
// The mouse on the lanes: the wheel zooms, dragging moves, a click chooses an event.

/** @param {Side} side */
function followPointer(side) {
  const { lanes, view, steps } = side;
  const { canvas } = lanes;
  canvas.addEventListener(
    'wheel',
    event => {
      event.preventDefault();
      if (event.offsetX < lanes.label) {
        view.scroll += event.deltaY;
        return view.changed();
      }
      if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY))
        return view.pan((event.deltaX || event.deltaY) / 800);
      view.zoom(Math.exp(event.deltaY / 400), (event.offsetX - lanes.label) / (lanes.width - lanes.label));
    },
    { passive: false },
  );
  let [down, moved] = [NaN, 0];
  canvas.addEventListener('pointerdown', event => {
    canvas.setPointerCapture(event.pointerId);
    [down, moved] = [event.offsetX, 0];
  });
  canvas.addEventListener('pointermove', event => {
    if (Number.isNaN(down)) {
      const near = lanes.eventAt(event.offsetX, event.offsetY);
      canvas.title = near < 0 ? '' : side.sentence(near);
      return;
    }
    moved += Math.abs(event.offsetX - down);
    if (moved > 4) view.pan((down - event.offsetX) / (lanes.width - lanes.label));
    down = event.offsetX;
  });
  canvas.addEventListener('pointerup', event => {
    if (moved <= 4) steps.to(lanes.eventAt(event.offsetX, event.offsetY));
    down = NaN;
  });
}
