//go:build integration && race

package scenarios

const raced = true
