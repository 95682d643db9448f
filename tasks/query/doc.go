// Package query implements the expressions that select workers. It is no part of the stable API.
//
// A Query is compiled once from text, and then matched against many nodes:
//
//	data.gpu == "a100" and facts.cpus >= 8 and "tracker" not in role
//
// The names are name, role (a list), data (set by the user), facts (found by the
// agent), slots and free. data and facts are JSON documents, whose fields are
// written as data.gpu, data["my.key"] or data.disks[0].size.
//
// # Three truth values
//
// A node may lack a field, and that is not an error. A comparison with a missing
// field is neither true nor false but unknown. So is a comparison of values that
// cannot be compared, a division by zero and the like. The operators "and", "or" and
// "not" work on three values as in Kleene's strong logic:
//
//	false and unknown  is false      true  or unknown  is true
//	true  and unknown  is unknown    false or unknown  is unknown
//	not unknown        is unknown
//
// Only true matches. So neither data.gpu == "a100" nor data.gpu != "a100" matches a
// node without data.gpu. has(data.gpu) tests whether the field exists, and is never
// unknown. data.gpu ?? "none" gives a missing field a value. While the documents of a
// node have not been fetched (Node.Known is false), every term that uses data or facts
// is unknown, even with has or ??.
//
// JSON's null is a value: if data.x is null, has(data.x) and data.x == nil are both
// true. A field of a value without fields is missing, and so is an index out of range.
//
// # Operators and functions
//
// The grammar is a part of that of expr-lang/expr:
//
//	== != < <= > >=  in  not in  contains  startsWith  endsWith  matches
//	and && or || not !  a ? b : c  if a { b } else { c }  ??  + - * / % **
//	[1, 2]  x in data.list  "key" in data.object  1 < data.n < 5  data.list | len()
//	any(data.disks, .size > 100)  all  none  one  count  filter  map  sum
//	has version len min max abs lower upper trim int float
//
// version(x) reads the first dotted number in a string or a number, or else the first plain number, and compares it
// component by component. A letter or a build number after it is compared if both sides have one (version.go).
//
// A number or a boolean in data equals the string that spells it (spelling.go).
// Otherwise values of different types are not equal, and ordering them is unknown. Numbers are
// compared exactly. The integers of a document have 64 bits if it was decoded with
// json.Decoder.UseNumber, and otherwise 53; larger ones are floating point. The result
// of arithmetic is unknown if it is out of range. filter and count leave out an item
// for which the condition is unknown, as a query leaves out such a node. The patterns
// of matches are those of package regexp.
//
// Other features of expr (variables, maps, ranges, slices, dates, other functions) are
// errors when the query is compiled. A condition that can never be true because of its
// types, such as name > 3, is an error too. So is the expression "not data.a == 1",
// because expr reads it as (not data.a) == 1.
//
// # Limits
//
// A source has at most MaxSourceBytes, MaxTerms terms and MaxDepth levels. The work
// for one node is counted: a query that would take more than about 100 ms is unknown,
// see maxSteps. An ordinary query takes about a microsecond.
//
// # Implementation
//
// expr parses the source (parse.go), and eval.go evaluates the tree for a node. Each
// term has a JSON value, or is unknown with its cause (value.go). Compile evaluates
// every term once with a node whose documents are not fetched, which finds the operands
// that have the wrong kind for any node. Explain and Why turn causes into sentences
// (explain.go).
//
// The virtual machine of expr is not used, because it has neither three truth values
// nor causes.
package query
