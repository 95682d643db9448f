// Package admin implements the commands that inspect or change an agent and its pool, such as
// members, join, keep, secret and doctor. Each command is in a file named after it.
package admin
