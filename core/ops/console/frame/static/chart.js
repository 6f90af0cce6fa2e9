// Draws the template "chart" with uPlot, which is loaded only for a page that has a chart.

/** @typedef {{unit: string, times: number[], lines: (number | null)[][]}} Chart */

/** @type {Map<HTMLElement, uPlot>} */
const plots = new Map();
/** @type {Promise<unknown> | undefined} */
let library;

const resizes = new ResizeObserver(() => {
  for (const [element, plot] of plots) {
    if (element.isConnected) plot.setSize({ width: element.clientWidth, height: element.clientHeight });
  }
});

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
  for (const plot of plots.values()) plot.redraw(false, true);
});

/** @param {ParentNode} root */
export async function drawCharts(root) {
  for (const [element, plot] of plots) {
    if (element.isConnected) continue;
    resizes.unobserve(element);
    plot.destroy();
    plots.delete(element);
  }
  for (const element of root.querySelectorAll("[data-chart]")) {
    library ??= new Promise((resolve) => {
      const src = new URL("uplot/uPlot.iife.min.js", import.meta.url).href;
      document.head.append(Object.assign(document.createElement("script"), { src, onload: resolve }));
    });
    await library;
    if (!(element instanceof HTMLElement) || plots.has(element)) continue;
    plots.set(element, draw(element, JSON.parse(element.dataset.chart ?? "")));
    resizes.observe(element);
  }
}

/**
 * @param {HTMLElement} element
 * @param {Chart} chart
 */
function draw(element, { unit, times, lines }) {
  /** @type {(name: string) => string} */
  const color = (name) => getComputedStyle(element).getPropertyValue(name);
  const axis = { stroke: () => color("--muted"), font: `11px ${color("--sans")}`, ticks: { show: false } };
  const steps = unit.startsWith("bytes") ? Array.from({ length: 50 }, (_, i) => 2 ** i) : undefined;
  const least = unit.startsWith("bytes") ? 1024 : 4; // keeps the axis of an idle chart in whole numbers
  /** @type {uPlot.Options} */
  const options = {
    width: element.clientWidth,
    height: element.clientHeight,
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max(max * 1.1, least)] } },
    axes: [
      { ...axis, size: 28, space: 80, grid: { show: false }, values: (_plot, ticks, _axis, _space, step) => ticks.map((t) => clock(t, step < 60)) },
      { ...axis, size: 68, space: 32, ...(steps && { incrs: steps }), grid: { stroke: () => color("--line"), width: 1 }, values: (_plot, ticks) => ticks.map((v) => format(v, unit)) },
    ],
    series: [
      {},
      ...lines.map((_, i) => {
        const stroke = () => color(`--series-${i % 5}`);
        return { stroke, fill: () => `${stroke()}14`, width: 1.5, points: { show: false } };
      }),
    ],
    hooks: { setCursor: [legend(element, { unit, times, lines })] },
  };
  return new uPlot(options, [times, ...lines], element);
}

/**
 * Returns a hook that shows the values under the cursor in the legend, or else the latest ones.
 * @param {HTMLElement} element
 * @param {Chart} chart
 * @returns {(plot: uPlot) => void}
 */
function legend(element, { unit, times, lines }) {
  const figure = element.closest("figure");
  const moment = figure?.querySelector(".moment");
  const values = [...(figure?.querySelectorAll(".legend b") ?? [])];
  const latest = values.map((value) => value.textContent);
  return (plot) => {
    const at = plot.cursor.idx ?? -1;
    if (moment) moment.textContent = at < 0 ? "" : clock(times[at], true);
    values.forEach((value, i) => {
      value.textContent = at < 0 ? latest[i] : format(lines[i][at], unit);
    });
  };
}

/**
 * @param {number} time in Unix seconds
 * @param {boolean} withSeconds
 */
function clock(time, withSeconds) {
  return new Date(time * 1000).toTimeString().slice(0, withSeconds ? 8 : 5);
}

/**
 * @param {number | null} value
 * @param {string} unit a frame.Unit
 */
function format(value, unit) {
  if (value === null) return "–";
  const rate = unit.endsWith("/s") ? "/s" : "";
  if (unit.startsWith("bytes")) return scaled(value, 1024, [" B", " KiB", " MiB", " GiB", " TiB"]) + rate;
  if (unit !== "seconds") return scaled(value, 1000, ["", "k", "M", "G"]) + rate;
  return value > 0 && value < 1 ? scaled(value * 1e6, 1000, [" µs", " ms"]) : scaled(value, 60, [" s", " min", " h"]);
}

/**
 * @param {number} value
 * @param {number} step from one unit to the next
 * @param {string[]} units
 * @returns {string}
 */
function scaled(value, step, units) {
  if (value >= step && units.length > 1) return scaled(value / step, step, units.slice(1));
  return Number(value.toFixed(value < 100 ? 1 : 0)) + units[0];
}
