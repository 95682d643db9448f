// Package admin has the commands that show or change an agent and its pool, such as members, join,
// keep, secret and doctor. Each has a file of its name.
package admin
