// Asks before an action, and reports its failure.

import { h, patch, redraw } from "./dom.js";
import { messageOf } from "./format.js";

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

/** Gives the content of the field, or nothing if the user declines. @param {Question} question @returns {Promise<string | undefined>} */
function ask({ title, text, verb, field }) {
  const dialog = openDialog(
    title,
    h(
      "form",
      { method: "dialog" },
      h("h2", {}, title),
      h("div", {}, text),
      field && h("label", {}, field, h("input", { maxlength: 64 })),
      h(
        "div.actions",
        {},
        h("button", { type: "button", onclick: () => dialog.close() }, verb ? "Back" : "Close"),
        verb && h("button.danger", { value: "yes" }, verb),
      ),
    ),
  );
  const answer = () => (dialog.returnValue === "yes" ? (dialog.querySelector("input")?.value ?? "") : undefined);
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(answer())));
}

/** A button that changes something. @param {string} label @param {(answer: string) => Promise<unknown>} change @param {Question} [question] */
export function action(label, change, question) {
  const onclick = async (/** @type {Event} */ event) => {
    const button = /** @type {HTMLElement} */ (event.currentTarget);
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    try {
      const answer = question ? await ask({ verb: label, ...question }) : "";
      if (answer !== undefined) await change(answer);
    } catch (error) {
      void ask({ title: `${label}: that did not work`, text: messageOf(error) });
    }
    button.ariaBusy = null;
    redraw();
  };
  return h(label === "Save" ? "button.primary" : "button", { key: label, type: "button", onclick }, label);
}
