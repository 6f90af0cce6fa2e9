// A proxy may serve the console's root as /kafka, where relative addresses would leave the prefix. /kafka/ works.
if (!location.pathname.endsWith("/")) {
  window.stop();
  location.replace(`${location.origin}${location.pathname}/${location.search}${location.hash}`);
}
