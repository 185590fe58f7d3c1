package main

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"slices"
)

const (
	plotWidth, labelWidth, barsWidth = 680, 250, 370
	titleHeight, rowHeight           = 52, 24
)

// plot draws each figure's ratio as a bar, and its range as a line, in SVG.
func plot(figures []figure) []byte {
	slices.SortStableFunc(figures, func(a, b figure) int { return cmp.Compare(a.ratio(), b.ratio()) })
	largest := 1.0
	for _, f := range figures {
		largest = max(largest, f.highest)
	}
	x := func(ratio float64) float64 { return labelWidth + barsWidth*ratio/largest }
	bottom := titleHeight + rowHeight*len(figures)

	var svg bytes.Buffer
	draw := func(format string, values ...any) { fmt.Fprintf(&svg, format+"\n", values...) }
	draw(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="13">`,
		plotWidth, bottom+8)
	draw(`<rect width="100%%" height="100%%" fill="white"/>`)
	draw(`<text x="12" y="22" font-weight="bold">kvorum relative to etcd (less is better)</text>`)
	for i, f := range figures {
		y, color := titleHeight+rowHeight*i+rowHeight/2, "#69b0f0"
		if f.ratio() > 1 {
			color = "#f0a050"
		}
		draw(`<text x="%d" y="%d" text-anchor="end">%s</text>`, labelWidth-8, y+4, html.EscapeString(f.headline))
		draw(`<path d="M%d %dH%.1f" stroke="%s" stroke-width="16"/>`, labelWidth, y, x(f.ratio()), color)
		draw(`<path d="M%.1f %dH%.1f" stroke="black"/>`, x(f.lowest), y, x(f.highest))
		draw(`<text x="%d" y="%d" text-anchor="end">%s</text>`, plotWidth-12, y+4, formatRatio(f.ratio()))
	}
	draw(`<path d="M%.1f %dV%d" stroke="#555" stroke-dasharray="4 3"/>`, x(1), titleHeight-2, bottom)
	draw(`<text x="%.1f" y="%d" text-anchor="middle">etcd</text>`, x(1), titleHeight-8)
	draw(`</svg>`)
	return svg.Bytes()
}
