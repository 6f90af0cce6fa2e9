// Package ops holds what a running node offers to operators: the admin listener (httpserver), the web console (console,
// impersonation), and the reports behind them and the metrics (status, timeseries, kafkaexporter). The packages in backup are the
// client that backs a cluster up.
//
// A new page, endpoint or report belongs here. If a Kafka client could compute it, the computation belongs in
// core/adminclient, where the command line shares it.
package ops
