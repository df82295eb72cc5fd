package telemetry

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/resource"
)

// grpcPort is the registered port for OTLP over gRPC.
const grpcPort = "4317"

// Endpoint is the OTLP address of a collector.
type Endpoint struct {
	address string   // host:port for gRPC, with TLS unless OTEL_EXPORTER_OTLP_INSECURE disables it
	url     *url.URL // nil: address
	grpc    bool
}

// ParseEndpoint parses host:port, which means gRPC as in Dkron, or a URL: gRPC at port 4317,
// HTTP at any other. The error omits the text, which may contain a password.
func ParseEndpoint(text string) (Endpoint, error) {
	if isHostPort(text) {
		return Endpoint{address: text, grpc: true}, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") ||
		u.User != nil || u.RawQuery != "" {
		return Endpoint{}, errors.New("expected a URL such as http://collector:4318, or host:port for gRPC with TLS; set headers in OTEL_EXPORTER_OTLP_HEADERS")
	}
	return Endpoint{url: u, grpc: u.Port() == grpcPort}, nil
}

// signal returns the URL for one kind of data over HTTP.
func (e Endpoint) signal(name string) string { return e.url.JoinPath("v1", name).String() }

func (e Endpoint) traces(ctx context.Context) (*otlptrace.Exporter, error) {
	switch {
	case e.url == nil:
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpoint(e.address))
	case e.grpc:
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(e.url.String()))
	}
	return otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(e.signal("traces")))
}

func (e Endpoint) metrics(ctx context.Context) (metric.Exporter, error) {
	switch {
	case e.url == nil:
		return otlpmetricgrpc.New(ctx, otlpmetricgrpc.WithEndpoint(e.address))
	case e.grpc:
		return otlpmetricgrpc.New(ctx, otlpmetricgrpc.WithEndpointURL(e.url.String()))
	}
	return otlpmetrichttp.New(ctx, otlpmetrichttp.WithEndpointURL(e.signal("metrics")))
}

// openOTel starts sending metrics, and traces if there are any.
func (t *Telemetry) openOTel(to string) {
	endpoint, err := ParseEndpoint(to)
	if err != nil {
		panic("telemetry: unvalidated endpoint: " + err.Error())
	}
	res := t.resource()
	ctx := context.Background() // does not connect yet
	metrics, err := endpoint.metrics(ctx)
	if err == nil {
		t.onStop(metrics.Shutdown)
		t.push("otel", otlpMetrics{metrics, res}, otelInterval, &t.counts.otel)
	}
	if t.cfg.State != nil {
		exporter, traceErr := endpoint.traces(ctx)
		if traceErr == nil {
			t.onStop(exporter.Shutdown)
			t.openTraces(exporter, res)
		}
		err = errors.Join(err, traceErr)
	}
	if err != nil { // caused by OTEL_… variables, such as missing certificate files
		t.cfg.Log.Error("cannot set up the exporter: some data will not be sent", "to", "otel", "error", err)
	}
}

// onStop closes an exporter when the options change. It does not wait for the collector.
func (t *Telemetry) onStop(shutdown func(context.Context) error) {
	t.stops = append(t.stops, func() {
		ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
		defer cancel()
		_ = shutdown(ctx) // everything was sent, or is dropped
	})
}

// resource identifies the sender. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take
// precedence.
func (t *Telemetry) resource() *resource.Resource {
	own := resource.NewSchemaless(
		attribute.String("service.name", "orrery"),
		attribute.String("service.version", t.cfg.Version),
		attribute.String("service.instance.id", t.cfg.Member),
	)
	merged, err := resource.Merge(own, resource.Environment())
	if err != nil {
		return own
	}
	return merged
}

// seriesPerMessage keeps a message below the 4 MiB that collectors accept.
const seriesPerMessage = 10_000

// otlpMetrics sends metrics in pieces that a collector accepts.
type otlpMetrics struct {
	exporter metric.Exporter
	resource *resource.Resource
}

func (s otlpMetrics) send(ctx context.Context, families []*dto.MetricFamily) error {
	for _, piece := range pieces(families, seriesPerMessage) {
		gatherer := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return piece, nil })
		scopes, err := bridge.NewMetricProducer(bridge.WithGatherer(gatherer)).Produce(ctx)
		if len(scopes) == 0 && err != nil {
			return fmt.Errorf("convert the metrics: %w", err)
		}
		if err := s.exporter.Export(ctx, &metricdata.ResourceMetrics{
			Resource:     s.resource,
			ScopeMetrics: scopes,
		}); err != nil {
			return err
		}
	}
	return nil
}

// pieces splits families into pieces of at most limit series.
func pieces(families []*dto.MetricFamily, limit int) (all [][]*dto.MetricFamily) {
	var piece []*dto.MetricFamily
	free := limit
	for _, f := range families {
		for rest := f.GetMetric(); len(rest) > 0; {
			n := min(free, len(rest))
			piece = append(piece, &dto.MetricFamily{
				Name:   f.Name,
				Help:   f.Help,
				Type:   f.Type,
				Unit:   f.Unit,
				Metric: rest[:n],
			})
			rest, free = rest[n:], free-n
			if free == 0 {
				all = append(all, piece)
				piece = nil
				free = limit
			}
		}
	}
	if len(piece) > 0 {
		all = append(all, piece)
	}
	return all
}
