// @ts-check
// Lets MiniSearch rank the hits of mdBook's search box. mdBook's own ranking does badly with whole questions.

elasticlunr.Index.load = ({ sections, synonyms, mainPages }) => {
  const STOP_WORDS = new Set(
    `a able about actually after again almost along already also always am an and any anybody anymore anyone anything
    anywhere are as at be because been being best but by came campanile can come comes could currently d did do does
    doing during each easily either else even ever everything exactly expect for from get getting give go goes going
    good got had happen happens has have having he her here him his how i if in instead into is it its itself just
    know let like ll lot lots m made make makes making may me might mine must my myself need now of ok okay on ones
    or our ours please possible properly put quite re really s she should simple simply so some somehow something
    somewhere still such sure take takes than that the their theirs them then there these they thing things think
    this those through to too under up us use using ve very via want wants was way we went were what when whenever
    where whether which while who whose why will with would yet you your`.split(/\s+/),
  );
  /** Stems, and their forms that the stemmer misses or gets wrong. @type {[string, string][]} */
  const IRREGULAR = Object.entries({
    add: "added adding",
    break: "broke broken",
    customer: "customer customers",
    fast: "faster fastest",
    forget: "forgot forgotten",
    https: "https",
    keep: "kept",
    larg: "larger largest big bigger biggest",
    lose: "lost loss",
    old: "older oldest",
    quick: "quickly quickest",
    see: "saw seen",
    send: "sent",
    show: "shown",
    slow: "slower slowly",
    steal: "stole stolen",
    tell: "told",
    typing: "typing",
    write: "wrote written",
  }).flatMap(([stem, forms]) => forms.split(" ").map((form) => [form, stem]));
  /** Guides come before the pages that mention everything. The first match counts. @type {[RegExp, number][]} */
  const WEIGHTS = [
    [/^(CHANGELOG|tests|docs\/(adr|README))/, 0.3],
    [/^(CONTRIBUTING|bench\/systems|docs\/reference\/(commands|access|admin-api|rule|playbook))/, 0.5],
    [/^(client\/(?!js)|docs\/internals\/(?!benchmarks.html))/, 0.7],
  ];
  /** Each further hit in a page counts less, so that one page does not fill the first places. */
  const SAME_PAGE = 0.9;
  /** A page begins with its answer. */
  const FIRST_SECTION = 1.05;
  /** The index links to the pages that most readers need. */
  const IN_INDEX = 1.15;
  /** The sections about common tasks have keywords, which overrule `WEIGHTS`. */
  const WITH_KEYWORDS = 1.4;
  const SYNONYM = 0.7;
  /** The gain of a section whose heading and keywords, each taken whole, make up the question. */
  const PHRASE = 0.6;

  /** Splits a text into words. A name such as `rate_limited` also counts as a whole. @param {string} text */
  function tokenize(text) {
    const plain = text
      .toLowerCase()
      .replace(/\bcannot\b|\b\w+n['’]t\b/g, "not")
      .replace(/\b(?:log|sign)(?:s|g?ed|g?ing)?[ -](in|out)\b/g, "log$1")
      .replace(/\b(?:log|sign) ((?:\w+ ){1,2})out\b/g, "logout $1")
      .replace(/\b(?:turn|switch) ((?:\w+ ){0,2})off\b/g, "disable $1")
      .replace(/\b(?:turn|switch) on\b/g, "enable")
      .replace(/\b(back|sign)(?:s|ed|ing)?[ -]up\b/g, "$1up")
      .replace(/\bend.to.end\b/g, "e2ee")
      .replace(/\b(?:one|1)(?:.(?:to|on).|:)(?:one|1)\b/g, "direct")
      .replace(/\bkeeps? (?=\w+ing\b)/g, "")
      .replace(/\bsome(?:one|body)\b/g, "user")
      .replace(/\blet.?s encrypt\b/g, "letsencrypt")
      .replace(/\b(?:set(?:ting)? ?up|(?:find|figure) out|where (?:can|do) \w+ find)\b/g, "")
      .replace(/is(e[ds]?|ing|ations?)\b/g, "iz$1");
    const words = plain.match(/[\p{L}\p{N}_]+/gu) ?? [];
    const parts = words.filter((word) => word.includes("_")).flatMap((word) => word.split("_"));
    return [...words, ...parts].filter((word) => word && !STOP_WORDS.has(word));
  }

  const stems = new Map(IRREGULAR);
  /** @param {string} text */
  const termsOf = (text) =>
    tokenize(text).map((word) => {
      const stem = stems.get(word) ?? elasticlunr.stemmer(word);
      stems.set(word, stem);
      return stem;
    });

  const index = new MiniSearch({
    fields: ["text"],
    tokenize: (text) => text.split(" "),
    searchOptions: { bm25: { k: 4, b: 0.35, d: 0 } },
  });
  /** @type {Map<string, string>} */
  const pageTitles = new Map();
  const entries = sections.map((section) => {
    const [path] = section.url.split("#");
    const page = pageTitles.get(path);
    if (!page) pageTitles.set(path, section.title);
    // Headings weigh more by repetition. In a field of their own, a common word would count as rare.
    const phrases = [section.title, ...(section.keywords?.split(",") ?? [])].map(termsOf);
    const terms = [Array(6).fill(phrases), Array(2).fill(termsOf(page ?? section.title)), termsOf(section.body)];
    index.add({ id: section.id, text: terms.flat(3).join(" ") });
    const doc = { ...section, breadcrumbs: page ? `${page} » ${section.title}` : section.title };
    let weight = section.keywords ? WITH_KEYWORDS : (WEIGHTS.find(([pattern]) => pattern.test(path))?.[1] ?? 1);
    if (!page) weight *= FIRST_SECTION;
    if (mainPages.includes(path)) weight *= IN_INDEX;
    return { ref: section.id, doc, path, weight, phrases };
  });

  const thesaurus = synonyms.map((pair) => pair.map(termsOf));
  /** Returns a term and the manual's words for it. @param {string} term */
  const meaningsOf = (term) => [term, ...thesaurus.flatMap(([words, typed]) => (typed.includes(term) ? words : []))];

  /** Returns the score of each section for a term, or for its best synonym. @param {string} term */
  function scoresOf(term) {
    let hits = meaningsOf(term).flatMap((one) => index.search(one, { boostTerm: () => (one === term ? 1 : SYNONYM) }));
    // A word that the manual lacks may be unfinished or misspelt.
    if (hits.length === 0) hits = index.search(term, { prefix: true, fuzzy: term.length > 4 && 0.2 });
    return new Map(hits.sort((a, b) => a.score - b.score).map(({ id, score }) => [id, score]));
  }

  return {
    search(question) {
      const terms = [...new Set(termsOf(question))];
      // "What is Campanile?" has only stop words.
      const byTerm = (terms.length > 0 ? terms : ["overview"]).map(scoresOf);
      const asked = new Set(terms.flatMap(meaningsOf));
      const scored = entries.map((entry) => {
        const scores = byTerm.flatMap((byId) => byId.get(entry.ref) ?? []);
        const matched = new Set(entry.phrases.filter((phrase) => phrase.every((term) => asked.has(term))).flat());
        const weight = entry.weight * (1 + PHRASE * Math.min(1, matched.size / byTerm.length));
        return { ...entry, score: scores.reduce((a, b) => a + b, 0) * Math.sqrt(scores.length) * weight };
      });
      const hits = scored.filter(({ score }) => score > 0).sort((a, b) => b.score - a.score);
      /** @type {Map<string, number>} */
      const factors = new Map();
      for (const hit of hits) {
        const factor = factors.get(hit.path) ?? 1;
        hit.score *= factor;
        factors.set(hit.path, factor * SAME_PAGE);
      }
      return hits.sort((a, b) => b.score - a.score);
    },
  };
};

// mdBook listens only to keys, and so misses text that is pasted or dictated.
document.getElementById("mdbook-searchbar")?.addEventListener("input", ({ target }) => {
  target?.dispatchEvent(new Event("keyup"));
});
