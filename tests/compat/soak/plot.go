package soak

import (
	"bytes"
	"fmt"
	"image/color"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

const (
	plotColumns             = 4
	panelWidth, panelHeight = 190, 130 // In points.
	headerHeight            = 26
	// A line has at most this many points, each the level of consecutive samples.
	pointsPerLine = 120
)

var (
	// The colors are from the Okabe-Ito palette, which color-blind readers can distinguish.
	sourceColors = map[string]color.Color{
		"m1":         color.RGBA{0x00, 0x72, 0xb2, 0xff},
		"m2":         color.RGBA{0xe6, 0x9f, 0x00, 0xff},
		"m3":         color.RGBA{0x00, 0x9e, 0x73, 0xff},
		wholeCluster: color.Gray{0x40},
	}
	warmUpColor = color.Gray{0xec}
	plotFont    = font.Font{Typeface: "Liberation", Variant: "Sans", Size: 9}
)

// drawPlot returns an SVG image with one panel for each quantity.
func drawPlot(j *journal) ([]byte, error) {
	panels := make([][]*plot.Plot, (len(quantities)+plotColumns-1)/plotColumns)
	for row := range panels {
		panels[row] = make([]*plot.Plot, plotColumns)
	}
	for i, q := range quantities {
		panel, err := newPanel(j, q)
		if err != nil {
			return nil, fmt.Errorf("plotting %s: %w", q.key, err)
		}
		panels[i/plotColumns][i%plotColumns] = panel
	}
	image := vgsvg.New(plotColumns*panelWidth, vg.Length(len(panels)*panelHeight+headerHeight))
	canvas := draw.New(image)
	canvas.SetColor(color.White)
	canvas.Fill(canvas.Rectangle.Path())
	drawHeader(canvas, j)
	tiles := draw.Tiles{Rows: len(panels), Cols: plotColumns,
		PadTop: headerHeight, PadBottom: 4, PadLeft: 6, PadRight: 10, PadX: 14, PadY: 10}
	areas := plot.Align(panels, tiles, canvas)
	for i := range quantities {
		panels[i/plotColumns][i%plotColumns].Draw(areas[i/plotColumns][i%plotColumns])
	}
	var svg bytes.Buffer
	_, err := image.WriteTo(&svg)
	// Liberation Sans has the metrics of Arial. Without substitutes, browsers use a serif font.
	return bytes.ReplaceAll(svg.Bytes(),
		[]byte("Liberation Sans"), []byte("Liberation Sans,Arial,sans-serif")), err
}

// drawHeader draws the caption and the legend, with gaps that allow for a wider substitute font.
func drawHeader(canvas draw.Canvas, j *journal) {
	style := draw.TextStyle{Font: plotFont, Handler: plot.DefaultTextHandler}
	at := vg.Point{X: 10, Y: canvas.Max.Y - 16}
	write := func(ink color.Color, text string) {
		style.Color = ink
		canvas.FillText(style, at, text)
		at.X += 1.15*style.Width(text) + 8
	}
	gigabytes := float64(j.last().WrittenBytes) / 1e9
	write(color.Black, fmt.Sprintf("%.1f GB of client writes. The warm-up is shaded.", gigabytes))
	write(sourceColors["m1"], "— m1 (never restarts)")
	write(sourceColors["m2"], "— m2 (never restarts)")
	write(sourceColors["m3"], "— m3 (restarts)")
	write(sourceColors[wholeCluster], "— cluster")
}

// roundTicks returns up to seven ticks from 0 on, whose step is 1, 2 or 5 times a power of ten.
func roundTicks(_, end float64) []plot.Tick {
	power := math.Pow(10, math.Floor(math.Log10(end/7)))
	var step float64
	for _, factor := range []float64{1, 2, 5, 10} {
		if step = factor * power; end/step < 7 {
			break
		}
	}
	var ticks []plot.Tick
	for value := 0.0; value <= end && step > 0; value += step {
		ticks = append(ticks, plot.Tick{Value: value, Label: fmt.Sprintf("%.6g", value)})
	}
	return ticks
}

func newPanel(j *journal, q quantity) (*plot.Plot, error) {
	panel := plot.New()
	panel.Title.Text, panel.Title.TextStyle.Font = q.title, font.From(plotFont, 10)
	panel.X.Label.Text, panel.X.Label.TextStyle.Font = "minutes", font.From(plotFont, 8)
	panel.X.Tick.Label.Font, panel.Y.Tick.Label.Font = font.From(plotFont, 8), font.From(plotFont, 8)
	panel.X.Tick.Marker = plot.TickerFunc(roundTicks)
	panel.Y.Tick.Marker = plot.TickerFunc(roundTicks)
	var lines []plot.Plotter
	top := 1.0
	for _, source := range q.sources {
		seconds, values := j.series(source, q.key, 0)
		points := downsample(seconds, values, q.behavior.quantile)
		if len(points) == 0 {
			continue
		}
		line, err := plotter.NewLine(points)
		if err != nil {
			return nil, err
		}
		line.Color = sourceColors[source]
		lines = append(lines, line)
		_, highest := plotter.Range(plotter.YValues{XYer: points})
		top = max(top, 1.15*highest)
	}
	warmUp, err := plotter.NewLine(
		plotter.XYs{{Y: top}, {X: min(j.plan.WarmUpSeconds, j.last().Seconds) / 60, Y: top}})
	if err != nil {
		return nil, err
	}
	warmUp.FillColor, warmUp.Width = warmUpColor, 0
	panel.Add(slices.Insert(lines, 0, plot.Plotter(warmUp))...)
	panel.Y.Min = 0
	return panel, nil
}

// downsample returns the points of a line, with the time in minutes.
func downsample(seconds, values []float64, q float64) plotter.XYs {
	var points plotter.XYs
	count := min(len(values), pointsPerLine)
	for i := range count {
		from, to := i*len(values)/count, (i+1)*len(values)/count
		points = append(points,
			plotter.XY{X: seconds[(from+to)/2] / 60, Y: quantile(values[from:to], q)})
	}
	return points
}
