// Asks before an action, and reports its failure or warning.

import { h, patch, redraw, valueOf } from "./dom.js";
import { messageOf } from "./format.js";
import { advice } from "./widgets.js";

/** Shows a dialog until it is closed. @param {string} label @param {Child} content */
export function openDialog(label, content) {
  const dialog = document.body.appendChild(document.createElement("dialog"));
  dialog.ariaLabel = label;
  dialog.addEventListener("close", () => dialog.remove());
  dialog.addEventListener("mousedown", (event) => event.target === dialog && dialog.close());
  addEventListener("hashchange", () => dialog.close(), { once: true });
  patch(dialog, content);
  dialog.showModal();
  return dialog;
}

/** @typedef {{title: string, text: Child, verb?: string, field?: string}} Question */

/** What the user has typed for each question, until its action has succeeded. @type {Map<string, string>} */
const typed = new Map();

/** Gives the content of the field, or nothing if the user declines. @param {Question} question @returns {Promise<string | undefined>} */
function ask({ title, text, verb, field }) {
  const oninput = (/** @type {Event} */ event) => typed.set(title, valueOf(event));
  const dialog = openDialog(
    title,
    h(
      "form",
      { method: "dialog" },
      h("h2", {}, title),
      h("div", {}, text),
      field && h("label", {}, field, h("input", { maxlength: 64, value: typed.get(title), oninput })),
      h(
        "div.actions",
        {},
        h("button", { type: "button", onclick: () => dialog.close() }, verb ? "Back" : "Close"),
        verb && h("button.danger", { value: "yes" }, verb),
      ),
    ),
  );
  const answer = () => (dialog.returnValue === "yes" ? (typed.get(title) ?? "") : undefined);
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(answer())));
}

/** @param {{warning?: string, unconfirmed?: string[]}} result */
function warningIn({ warning, unconfirmed }) {
  if (!unconfirmed?.length) return warning;
  return `These voters have not confirmed the change, and may ignore it until they are reachable again: ${unconfirmed.join(", ")}.`;
}

/**
 * A button that changes something.
 * @param {string} label @param {(answer: string) => Promise<unknown>} change @param {Question | (() => Promise<Question>)} [question]
 */
export function action(label, change, question) {
  const onclick = async (/** @type {Event} */ event) => {
    const button = /** @type {HTMLElement} */ (event.currentTarget);
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    try {
      const asked = typeof question === "function" ? await question() : question;
      const answer = asked ? await ask({ verb: label, ...asked }) : "";
      const warning = answer !== undefined && warningIn(Object(await change(answer)));
      if (asked && answer !== undefined) typed.delete(asked.title);
      if (warning) void ask({ title: `${label}: done, with a warning`, text: advice(warning) });
    } catch (error) {
      void ask({ title: `${label}: that did not work`, text: advice(messageOf(error)) });
    }
    button.ariaBusy = null;
    redraw();
  };
  return h(label === "Save" ? "button.primary" : "button", { key: label, type: "button", onclick }, label);
}
