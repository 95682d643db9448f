package mapcmd

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// textsAround returns the texts before, between and after the replacement strings of line.
func textsAround(line replacement.Word) []string {
	texts := []string{""}
	for _, part := range line {
		if part.Of == nil {
			texts[len(texts)-1] += part.Text
		} else {
			texts = append(texts, "")
		}
	}
	return texts
}

// shellParts returns the parts of the -shell line for an input. The slot number isn't marked as a
// value, so that it is left unquoted and works in $(({%} - 1)).
func (p *taskTemplate) shellParts(in *replacement.Input) []tasks.ShellPart {
	parts := make([]tasks.ShellPart, 0, len(p.words[0]))
	for i, part := range p.words[0] {
		switch {
		case part.Of == nil:
			parts = append(parts, tasks.ShellPart{Text: part.Text})
		case part.IsSlot():
			parts = append(parts, tasks.ShellPart{Text: tasks.SlotMark})
		default:
			place := p.places[i]
			for n, value := range part.Of(in) {
				if n > 0 {
					parts = append(parts, tasks.ShellPart{Text: " "})
					place = place.AfterSpace()
				}
				parts = append(parts, valuePart(value, place))
			}
		}
	}
	return parts
}

// valuePart returns the part that makes the shell read value as text at place.
func valuePart(value string, place shell.Place) tasks.ShellPart {
	if !needsQuotes(value) {
		return tasks.ShellPart{Text: value, IsValue: true}
	}
	return tasks.ShellPart{Text: place.Escape(value), IsValue: !place.IsLiteral, Before: place.Before, After: place.After}
}

func needsQuotes(value string) bool { return tasks.QuoteWord(value) != value }

// checkPlaces returns an error if the shell would read a value of in as part of the -shell line.
func (p *taskTemplate) checkPlaces(in *replacement.Input) error {
	for i, place := range p.places {
		part := p.words[0][i]
		if part.IsSlot() {
			continue
		}

		for _, value := range part.Of(in) {
			if err := place.Check(value, needsQuotes(value)); err != nil {
				return fmt.Errorf(`%w; hint: pass it in a variable, as in: -env X={} -shell 'echo "$X"'`, err)
			}
			place = place.AfterSpace()
		}
	}
	return nil
}

// placesIn returns the place of each replacement string in line, by its index.
func placesIn(line replacement.Word) map[int]shell.Place {
	places := shell.Places(textsAround(line))

	byIndex := map[int]shell.Place{}
	for i, part := range line {
		if part.Of != nil {
			byIndex[i] = places[len(byIndex)]
		}
	}
	return byIndex
}
