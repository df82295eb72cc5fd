// Comforts of the manual, which also works without them: the theme of the web interface, the key /, and contents that
// are scrolled to the open page.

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
