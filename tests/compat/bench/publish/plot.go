package main

import (
	"bytes"
	"fmt"
	"html"
)

const (
	plotWidth, labelWidth, barsWidth = 720, 310, 300
	titleHeight, rowHeight, barWidth = 64, 36, 12

	etcdColor, kvorumColor, lossColor = "#b0b0b0", "#4090e0", "#f09030"
)

// plot draws the medians of each figure as a pair of bars with its own scale, in SVG.
func plot(figures []figure, s setup) []byte {
	var svg bytes.Buffer
	draw := func(format string, values ...any) { fmt.Fprintf(&svg, format+"\n", values...) }
	text := func(x float64, y int, attributes, content string) {
		draw(`<text x="%.1f" y="%d"%s>%s</text>`, x, y, attributes, html.EscapeString(content))
	}
	bar := func(x, width float64, y int, color, label string) {
		draw(`<path d="M%.1f %dh%.1f" stroke="%s" stroke-width="%d"/>`, x, y, max(width, 1), color, barWidth)
		text(x+width+6, y+4, ` font-size="12"`, label)
	}

	draw(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="13">`,
		plotWidth, titleHeight+rowHeight*len(figures))
	draw(`<rect width="100%%" height="100%%" fill="white"/>`)
	bar(12, 20, 18, etcdColor, "etcd "+s.version(0))
	bar(132, 20, 18, kvorumColor, "kvorum "+s.version(1))
	bar(272, 20, 18, lossColor, "kvorum, where it loses")
	text(12, 44, ` font-size="12" fill="#555"`, fmt.Sprintf(
		"Members and clients share %d cores (%s). Medians of %d rounds. Less is better, except for throughput.",
		s.CPUs, s.CPUModel, s.Rounds))
	for i, f := range figures {
		y, scale, color := titleHeight+rowHeight*i, barsWidth/max(f.etcd, f.kvorum), kvorumColor
		if f.isLoss() {
			color = lossColor
		}
		text(labelWidth-10, y+barWidth+5, ` text-anchor="end"`, f.headline)
		bar(labelWidth, f.etcd*scale, y+barWidth/2, etcdColor, formatNumber(f.etcd)+" "+f.unit)
		bar(labelWidth, f.kvorum*scale, y+barWidth*3/2+1, color, formatNumber(f.kvorum)+" "+f.unit)
	}
	draw(`</svg>`)
	return svg.Bytes()
}
