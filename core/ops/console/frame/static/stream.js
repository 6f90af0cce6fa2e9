// Reads server-sent events. EventSource would hide the reason for a refusal, and would restart a finished search.

/** The node writes at least every 15 seconds, so a longer silence means that it hangs or cannot be reached. */
const longestSilence = 40_000;

/**
 * Calls the handler that is named like each event with the event's data. The last call is to `end`, or to `failure`
 * with a sentence. After cancelling, there are no further calls. The caller cancels when its page is hidden, which would
 * otherwise keep its place among the user's streams.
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
  let silence = setTimeout(lost, longestSilence);
  const heard = () => {
    clearTimeout(silence);
    silence = setTimeout(lost, longestSilence);
  };
  read(url, control.signal, dispatch, heard).then(lost, lost);
  return () => control.abort();
}

/**
 * @param {string} url
 * @param {AbortSignal} signal
 * @param {(name: string, data: unknown) => void} dispatch
 * @param {() => void} heard is called whenever bytes arrive
 */
async function read(url, signal, dispatch, heard) {
  const response = await fetch(url, { signal, headers: { Accept: "text/event-stream" } });
  if (!response.ok || !response.body) {
    dispatch("failure", (await response.text()).trim());
    return;
  }
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    heard();
    const events = (rest + chunk.value).split("\n\n");
    rest = events.pop() ?? "";
    for (const event of events) {
      const match = /^event: (.*)\ndata: (.*)$/s.exec(event);
      if (match) dispatch(match[1], JSON.parse(match[2]));
    }
  }
}
