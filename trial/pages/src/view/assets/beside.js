'use strict';
// The picture of the cluster beside the lanes. It shows the moment and the partition of the view.

class PictureBeside {
  /** @param {View} view @param {Film} film */
  constructor(view, film) {
    this.view = view;
    byId('picture').hidden = false;
    byId('view').classList.add('pictured');
    const chosen = (/** @type {string} */ name) => {
      view.partition = Math.max(0, view.run.about.state.partitions.findIndex(it => it.name === name));
      view.changed();
    };
    const { programs } = view.run.about;
    byId('view').classList.toggle('with-programs', Boolean(programs));
    this.picture = new ClusterPicture(byId('picture'), { chosen, scene: programs ? 'programs' : undefined });
    this.picture.show(film);
    if (programs?.decisive?.program && programs.lanes.length > MOST_PROGRAMS) this.picture.look('programs', programs.decisive.program);
  }

  /** @param {number} time while the run plays, it lies between two events */
  draw(time) {
    const { picture, view } = this;
    const name = view.run.about.state.partitions[view.partition]?.name ?? '';
    const lacks = picture.choose(name) || !picture.reel?.name ? null : `The picture lacks ${name}. It shows ${picture.reel.name}.`;
    const decisive = view.run.about.programs?.decisive;
    const said = decisive?.event === view.moment + view.run.about.first ? decisive.caption : lacks;
    const isNew = said !== picture.said;
    picture.said = said;
    picture.go(time);
    if (isNew) picture.draw(0);
  }
}
