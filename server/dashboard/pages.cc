#include "server/dashboard/pages.h"

#include "base/text.h"
#include "coordinator/report/findings.h"
#include "coordinator/report/json.h"
#include "protocol/wire/frame.h"

namespace chainring::server {

extern const std::string_view kPageHtml;

namespace {

std::string status_without_leader() {
  coordinator::Findings found;
  found.add(protocol::Problem::no_leader, "no leading coordinator answers this process",
            "chainring status shows which coordinators run; a majority of them must be running");
  return concat(R"({"leader":"","problems":)", coordinator::json_of(found.problems()), '}');
}

}  // namespace

std::optional<io::HttpResponse> Pages::get(std::string_view target, const PageSource& source, Now now) {
  constexpr std::string_view kText = "text/plain; charset=utf-8";
  const std::string_view path = target.substr(0, target.find('?'));
  if (path == "/") return io::HttpResponse{200, "text/html; charset=utf-8", std::string(kPageHtml)};
  if (target == "/status.json?compact") return status(StatusKind::compact, source, now);
  if (path == "/status.json") return status(StatusKind::full, source, now);
  if (path == "/history.json") return status(StatusKind::history, source, now);
  if (path == "/metrics") {
    MetricsWriter writer;
    source.metrics(now, writer);
    return io::HttpResponse{200, "text/plain; version=0.0.4; charset=utf-8", writer.text()};
  }
  const auto probe = [&](const Status& answer) {
    return answer.ok() ? io::HttpResponse{200, kText, "ok\n"}
                       : io::HttpResponse{503, kText, concat(answer.message(), '\n')};
  };
  if (path == "/livez") return probe(Status());
  if (path == "/readyz") return probe(source.readiness(now));
  if (path == "/healthz") return probe(source.health(now));
  return io::HttpResponse{404, kText,
                          "not found; try /metrics, /healthz, /readyz, /livez, /status.json, or the dashboard at /\n"};
}

std::optional<io::HttpResponse> Pages::status(StatusKind kind, const PageSource& source, Now now) {
  Fetch& fetch = fetches_.at(static_cast<size_t>(kind));
  if (now.mono >= fetch.answer.fresh_until) {
    if (fetch.give_up_at == kNever) {
      fetch.wanted = true;
      next_tick_ = now.mono;
    }
    return std::nullopt;
  }
  coordinator::JsonWriter json;
  json.begin_object().key("process").begin_object().key("role").text(role_).key("name").text(name_);
  json.key("trouble").text(source.health(now).message()).end_object();
  // The leader's fields go on in the same object.
  return io::HttpResponse{200, "application/json",
                          concat(std::move(json).take(), ',', std::string_view(fetch.answer.json).substr(1), '\n')};
}

void Pages::ask_leader(PageSource& source, Micros now) {
  if (now < next_tick_) return;
  next_tick_ = kNever;
  for (size_t kind = 0; kind < fetches_.size(); ++kind) {
    Fetch& fetch = fetches_.at(kind);
    if (std::exchange(fetch.wanted, false)) {
      fetch.give_up_at = now + kLeaderPatience;
      source.ask_status(static_cast<StatusKind>(kind));
    } else if (now >= fetch.give_up_at) {
      fetch.give_up_at = kNever;
      fetch.answer.set(status_without_leader(), now);
    }
    next_tick_ = std::min(next_tick_, fetch.give_up_at);
  }
}

void Pages::on_status(std::string_view payload, Micros now) {
  protocol::StatusHead head;
  std::string_view json;
  if (!protocol::split_payload(payload, head, json) || !head.is_known() || !json.starts_with('{')) return;
  Fetch& fetch = fetches_.at(static_cast<size_t>(head.kind));
  fetch.give_up_at = kNever;
  fetch.answer.set(std::string(json), now);
}

}  // namespace chainring::server
