// Reads server-sent events. EventSource would hide the reason for a refusal, and would restart a finished search.

/**
 * Calls the handler that is named like each event with the event's data. The last call is to `end`, or to `failure`
 * with a sentence. After cancelling, there are no further calls.
 * @param {string} url
 * @param {Record<string, (data: any) => void>} handlers
 * @returns {() => void} cancels the stream
 */
export function stream(url, handlers) {
  const control = new AbortController();
  /** @type {(name: string, data: unknown) => void} */
  const dispatch = (name, data) => {
    if (control.signal.aborted) return;
    if (name === "end" || name === "failure") control.abort();
    handlers[name]?.(data);
  };
  const lost = () => dispatch("failure", "The connection to the node was lost.");
  read(url, control.signal, dispatch).then(lost, lost);
  // A page in the browser's history would otherwise keep its place among the user's streams.
  addEventListener("pagehide", lost, { signal: control.signal });
  return () => control.abort();
}

/**
 * @param {string} url
 * @param {AbortSignal} signal
 * @param {(name: string, data: unknown) => void} dispatch
 */
async function read(url, signal, dispatch) {
  const response = await fetch(url, { signal, headers: { Accept: "text/event-stream" } });
  if (!response.ok || !response.body) {
    dispatch("failure", (await response.text()).trim());
    return;
  }
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const events = (rest + chunk.value).split("\n\n");
    rest = events.pop() ?? "";
    for (const event of events) {
      const match = /^event: (.*)\ndata: (.*)$/s.exec(event);
      if (match) dispatch(match[1], JSON.parse(match[2]));
    }
  }
}
