// Sphinx's default weights. Among equal results, prefer the manual, a matching heading, and a matching page title.
var Scorer = {
  objNameMatch: 11, objPartialMatch: 6, objPrio: {0: 15, 1: 5, 2: -5}, objPrioDefault: 0,
  title: 15, partialTitle: 7, term: 5, partialTerm: 2,
  score: ([page, title, anchor, _description, score]) => {
    const query = (new URLSearchParams(location.search).get("q") || "").toLowerCase();
    return score + (page.startsWith("docs/") ? 1 : 0) + (anchor ? 1 : 0) + (title.toLowerCase().includes(query) ? 2 : 0);
  },
};
