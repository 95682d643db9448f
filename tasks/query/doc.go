// Package query implements the expressions that select workers.
//
// A Query is compiled once from text with Compile, and then matched against many nodes with
// Query.Match:
//
//	data.gpu == "a100" and facts.cpus >= 8 and "tracker" not in role
//
// An expression can use name, role (a list), data (set by the user), facts (detected by the agent),
// slots and free. data and facts are JSON documents, whose fields are written as data.gpu,
// data["my.key"] or data.disks[0].size.
//
// # Three truth values
//
// A node may lack a field, and that is not an error. A comparison with a missing field is neither
// true nor false but unknown. So is a comparison of values that cannot be compared, a division by
// zero and the like. The operators "and", "or" and "not" work on three values as in Kleene's strong
// logic:
//
//	false and unknown  is false      true  or unknown  is true
//	true  and unknown  is unknown    false or unknown  is unknown
//	not unknown        is unknown
//
// A node matches only if the result is true. So neither data.gpu == "a100" nor data.gpu != "a100"
// matches a node without data.gpu. has(data.gpu) tests whether the field exists, and is false
// rather than unknown if it doesn't. data.gpu ?? "none" supplies a default for a missing field.
// Until a node's documents have been fetched (Node.Known is false), every term that uses data or
// facts is unknown, even with has or ??.
//
// JSON's null is a value: if data.x is null, has(data.x) and data.x == nil are both true. Selecting
// a field of a value that has no fields, or using an index that is out of range, counts as a
// missing field.
//
// # Operators and functions
//
// The grammar is a subset of expr-lang/expr:
//
//	== != < <= > >=  in  not in  contains  startsWith  endsWith  matches
//	and && or || not !  a ? b : c  if a { b } else { c }  ??  + - * / % ** ^
//	[1, 2]  x in data.list  "key" in data.object  1 < data.n < 5  data.list | len()  data.a?.b
//	any(data.disks, .size > 100)  all  none  one  count  filter  map  sum
//	has version len min max abs lower upper trim int float
//
// version(x) reads the first dotted number in a string or a number, or else the first plain number.
// Versions are compared component by component. A trailing letter or build number is compared only
// if both sides have one (version.go).
//
// A number or a boolean in data equals the string that spells it, so data.rack == "4" matches the
// number 4 (spelling.go). Otherwise values of different types are unequal, and ordering them is
// unknown.
//
// Numbers are compared exactly. A document's integers have 64 bits if it was decoded with
// json.Decoder.UseNumber, and otherwise 53. Larger integers become floating point. The result of
// arithmetic is unknown if it is out of range.
//
// filter and count leave out any item for which the condition is unknown, just as a query leaves
// out a node. The matches operator uses the syntax of package regexp.
//
// Other features of expr (variables, maps, ranges, slices, dates, other functions) are compile
// errors. A condition that can never be true because of its types, such as name > 3, is an error
// too. So is the expression "not data.a == 1", because expr reads it as (not data.a) == 1.
//
// # Limits
//
// An expression may have at most MaxSourceBytes bytes, MaxTerms terms and MaxDepth levels of
// nesting. The work for each node is also limited by maxSteps: a query that would take more than
// about 100 ms is unknown. An ordinary query takes about a microsecond.
//
// # Implementation
//
// expr parses the source (parse.go), and eval.go evaluates the tree for a node. Each term either
// has a JSON value, or is unknown with a recorded cause (value.go). Compile evaluates every term
// once against a node whose documents aren't fetched, which finds the operands that have the wrong
// type on every node. Explain and Why turn the causes into sentences (explain.go).
//
// The virtual machine of expr isn't used, because it supports neither three truth values nor
// causes.
package query
