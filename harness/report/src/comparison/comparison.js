const seed = document.getElementById("seed");
const show = () => {
  for (const part of document.querySelectorAll(".of-seed")) part.hidden = part.id !== `seed-${seed.value}`;
};
seed.addEventListener("change", show);
// Going back restores the chosen seed after this script has run.
addEventListener("pageshow", show);
show();
