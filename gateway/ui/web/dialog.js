// The confirmation dialog of every action that changes the cluster.
import { button, h } from './dom.js';
import { failure, notice } from './widgets.js';

/**
 * @typedef {object} Action
 * @property {string} title a question that names the target
 * @property {string} effect what confirming does
 * @property {string} [detail] shown verbatim, such as a statement
 * @property {string} verb the label of the confirming button
 * @property {boolean} [dangerous]
 * @property {() => Promise<string>} run returns a sentence about the outcome
 */

/**
 * Asks for confirmation, runs the action at most once, and shows the outcome.
 * @param {Action} action
 */
export function confirmAction({ title, effect, detail, verb, dangerous, run }) {
  const outcome = h('div', { role: 'status' });
  const dismiss = button('Go back', () => dialog.close(), { autofocus: true });
  const confirm = button(verb, async () => {
    confirm.disabled = dismiss.disabled = true;
    outcome.replaceChildren(h('p', { class: 'loading' }, 'Working…'));
    try {
      outcome.replaceChildren(notice('good', await run()));
    } catch (error) {
      outcome.replaceChildren(failure(error,
        'The outcome is unknown. Check the state of the cluster before you retry.'));
    }
    confirm.remove();
    dismiss.disabled = false;
    dismiss.textContent = 'Close';
    // A second Escape closes a dialog whatever the page wants.
    if (!dialog.open) document.body.appendChild(dialog).showModal();
    dismiss.focus();
  }, { class: dangerous ? 'danger' : 'primary' });
  const dialog = h('dialog',
    { role: 'alertdialog', 'aria-labelledby': 'dialog-title', 'aria-describedby': 'dialog-effect' },
    h('h2', { id: 'dialog-title' }, title),
    h('p', { id: 'dialog-effect' }, effect),
    detail && h('pre', {}, detail),
    outcome,
    h('div', { class: 'buttons' }, dismiss, confirm));
  dialog.oncancel = (event) => { if (dismiss.disabled) event.preventDefault(); };
  dialog.onclose = () => dialog.remove();
  document.body.appendChild(dialog).showModal();
}
