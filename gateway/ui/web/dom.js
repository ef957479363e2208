// Builds and updates DOM nodes. Strings always become text nodes or attribute
// values, so no name or value is ever parsed as markup.

/** @typedef {Node | string | null | undefined | false} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined>} Attributes */

/**
 * @template {Element} T
 * @param {T} element
 * @param {Attributes} attributes false, null and undefined omit the attribute
 * @param {(Child | Child[])[]} children
 * @returns {T}
 */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== false && value !== null && value !== undefined) {
      element.setAttribute(name, value === true ? '' : String(value));
    }
  }
  for (const child of children.flat()) {
    if (child) element.append(child);
  }
  return element;
}

/**
 * Creates an HTML element.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} attributes
 * @param {...(Child | Child[])} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/**
 * Creates an SVG element.
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} attributes
 * @param {...(Child | Child[])} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function svg(tag, attributes = {}, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  return fill(element, attributes, children);
}

/**
 * Creates a button. Its handler survives update().
 * @param {Child | Child[]} label
 * @param {() => unknown} action
 * @param {Attributes} attributes
 */
export function button(label, action, attributes = {}) {
  const element = h('button', { type: 'button', ...attributes }, label);
  element.onclick = action;
  return element;
}

/**
 * @param {Element} old
 * @param {Element} wanted
 */
function patch(old, wanted) {
  for (const name of old.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  if (old instanceof HTMLButtonElement && wanted instanceof HTMLButtonElement) {
    old.onclick = wanted.onclick;
  }
  update(old, [...wanted.childNodes]);
}

/**
 * Makes the children of `parent` equal to `children` with few changes, so that
 * a refresh keeps the focus, the selection and scroll positions. An element is
 * never reused for one with another data-key.
 * @param {Element} parent
 * @param {...(Child | Child[])} children
 */
export function update(parent, ...children) {
  /** @type {ChildNode | null} */
  let old = parent.firstChild;
  for (const child of children.flat()) {
    if (!child) continue;
    const wanted = typeof child === 'string' ? new Text(child) : child;
    if (!old) {
      parent.append(wanted);
      continue;
    }
    /** @type {ChildNode | null} */
    const next = old.nextSibling;
    if (old instanceof Element && wanted instanceof Element &&
        old.tagName === wanted.tagName &&
        old.getAttribute('data-key') === wanted.getAttribute('data-key')) {
      // isEqualNode does not compare handlers.
      if (!old.isEqualNode(wanted) || old.matches('button') || old.querySelector('button')) {
        patch(old, wanted);
      }
    } else if (!old.isEqualNode(wanted)) {
      old.replaceWith(wanted);
    }
    old = next;
  }
  while (old) {
    /** @type {ChildNode | null} */
    const next = old.nextSibling;
    old.remove();
    old = next;
  }
}
