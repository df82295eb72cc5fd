// Comforts of the manual, which also works without them: the page that fits one of the web interface, the theme chosen
// there, the key /, and contents that are scrolled to the open page.

/** topics has a section for each page of the web interface. The first pattern that matches its path counts. */
const topics = /** @type {[RegExp, string][]} */ ([
  [/^(scopes|teams)/, "manual/teams"],
  [/^pauses/, "manual/pauses"],
  [/^calendar/, "manual/calendars"],
  [/^(resources|cluster\/)/, "manual/resources"],
  [/^new|\/edit$/, "manual/reference"],
  [/executions\//, "manual/repair"],
  [/^executions/, "manual/history"],
  [/^jobs/, "manual/jobs"],
  [/^rehearse/, "manual/rehearsal"],
  [/^cluster/, "manual/operations"],
  [/^notifications/, "manual/notifications"],
  [/^secrets/, "manual/recipes#a-password"],
  [/^tokens/, "manual/tokens"],
]);

addEventListener("load", () => {
  const path = /^#\/([^?]*)/.exec(location.hash)?.[1] ?? "";
  const topic = topics.find(([pattern]) => pattern.test(path));
  if (topic) location.replace(`../${topic[1]}`);
});

document.documentElement.dataset.theme = localStorage.getItem("orrery.theme") ?? "";

addEventListener("keydown", (event) => {
  const search = document.querySelector("input");
  if (event.key !== "/" || event.target === search) return;
  event.preventDefault();
  search.focus();
  search.select();
});

addEventListener("DOMContentLoaded", () => {
  const open = document.querySelector(".contents [aria-current]");
  if (open) document.querySelector(".contents").scrollTop = open.offsetTop - innerHeight / 4;
});
