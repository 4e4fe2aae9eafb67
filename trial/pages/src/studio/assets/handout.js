'use strict';
// A lesson on paper: every step with its picture, then the questions without their answers.

/** @param {LessonText} lesson @param {ShownRun} run @returns {HTMLElement[]} */
function handout(lesson, run) {
  const steps = run.steps.map(([at, event], nth) => {
    const words = element('div', {}, element('h2', {}, `${nth + 1}. ${timeText(at)}`), element('p', {}, lesson.steps[nth]), element('code', {}, event));
    return element('div', { class: 'printed' }, ClusterPicture.still(run.film, partitionIn(run, event), at, 440, 330), words);
  });
  const choices = lesson.guess.choices.map(text => element('p', {}, `☐ ${text}`));
  const questions = element('div', { class: 'asked' }, element('h2', {}, 'Guess'), element('p', {}, lesson.guess.ask), ...choices, element('h2', {}, 'Question'), element('p', {}, lesson.question));
  return [element('p', {}, lesson.intro), element('p', {}, lesson.about), ...steps, questions];
}
