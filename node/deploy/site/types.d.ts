import type Library from "minisearch";

/** A heading and the text up to the next one. */
export interface Section {
  id: string;
  url: string;
  title: string;
  breadcrumbs: string;
  body: string;
  keywords?: string;
}

export interface Index {
  sections: Section[];
  /** A word of the manual, and the words that readers type for it. */
  synonyms: [string, string][];
  /** The pages that docs/README.md links to. */
  mainPages: string[];
}

declare global {
  const MiniSearch: typeof Library;
  const elasticlunr: {
    stemmer(word: string): string;
    Index: { load(index: Index): { search(question: string): { ref: string; doc: Section }[] } };
  };
}
