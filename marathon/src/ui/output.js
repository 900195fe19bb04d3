/** The server's answers are no longer than this. If one is as long, there is more. */
const FULL = 50_000;
/** What the page keeps of a long output. */
const KEPT = 2_000_000;

/** Shows what a task prints, and follows it. */
const showOutput = task => {
  const text = element("pre", { tabIndex: 0, autofocus: true });
  const note = element("span.dim", { role: "status" });
  const earlier = element("button", { type: "button", hidden: true }, "Earlier output");
  const plain = element("a", { target: "_blank", rel: "noreferrer" }, "As plain text");
  // Which bytes of the file are shown. A part that knows its length can be dropped later.
  let [file, start, end] = ["", 0, 0];
  const part = bytes =>
    Object.assign(document.createTextNode(new TextDecoder().decode(bytes).replace(/\x1b\[[\d;]*[A-Za-z]/g, "")), {
      bytes: bytes.length,
    });
  const read = async query => {
    const answer = await fetch(`${plain.href}${query}`, { cache: "no-store", signal: AbortSignal.timeout(20e3) });
    if (!answer.ok) throw new Error((await answer.json().catch(() => null))?.message ?? `Marathon responded with ${answer.status}`);
    return { from: Number(answer.headers.get("x-offset")), bytes: new Uint8Array(await answer.arrayBuffer()) };
  };
  /** Shows a file from its end on, until another one is chosen. */
  const follow = async chosen => {
    file = chosen;
    for (const tab of tabs) tab.setAttribute("aria-pressed", tab.textContent === file);
    plain.href = `output/${encodeURIComponent(task)}/${file}`;
    text.replaceChildren();
    note.textContent = "Loading …";
    let query = "";
    while (dialog.isConnected && file === chosen) {
      let isFull = false;
      try {
        const { from, bytes } = await read(query);
        if (file !== chosen) return;
        // A file that has become shorter begins again.
        if (!query || from < end) {
          text.replaceChildren();
          start = from;
        }
        const isAtEnd = text.scrollHeight - text.scrollTop - text.clientHeight < 30;
        if (bytes.length) text.append(part(bytes));
        end = from + bytes.length;
        while (end - start > KEPT && text.childNodes.length > 1) {
          start += text.firstChild.bytes;
          text.firstChild.remove();
        }
        if (isAtEnd) text.scrollTop = text.scrollHeight;
        query = `?offset=${end}`;
        earlier.hidden = start === 0;
        note.textContent = end ? "New output appears here as it arrives." : `The task has printed nothing to ${file} yet.`;
        isFull = bytes.length >= FULL;
      } catch (error) {
        note.textContent = `Cannot read ${file}: ${error.message}`;
      }
      if (!isFull) await sleep(1e3);
      await seen();
    }
  };
  earlier.onclick = async () => {
    const [chosen, upTo] = [file, start];
    const { from, bytes } = await read(`?offset=${Math.max(0, upTo - FULL)}&length=${Math.min(FULL, upTo)}`);
    if (file !== chosen || start !== upTo) return;
    const below = text.scrollHeight - text.scrollTop;
    text.prepend(part(bytes));
    text.scrollTop = text.scrollHeight - below;
    start = from;
    earlier.hidden = start === 0;
  };
  const tabs = ["stdout", "stderr"].map(name => element("button", { type: "button", onclick: () => follow(name) }, name));
  const close = element("button", { type: "button", onclick: () => dialog.close() }, "Close");
  const dialog = element(
    "dialog.output",
    { onclose: () => dialog.remove() },
    element("div.title", {}, element("h2", {}, task), element("div.actions", {}, tabs, earlier, close)),
    text,
    element("footer", {}, note, plain),
  );
  document.body.append(dialog);
  dialog.showModal();
  return follow("stdout");
};
