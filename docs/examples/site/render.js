// Renders the Markdown file that the argument names, and writes the HTML beside it.
import { readFileSync, writeFileSync } from "node:fs";
import { marked } from "marked";

/** @type {string} */
const source = process.argv[2];
const target = source.replace(/\.md$/, ".html");

writeFileSync(target, await marked.parse(readFileSync(source, "utf8")));
console.log(`${target} was made on ${process.env.SCAGENT_NODE}`);
