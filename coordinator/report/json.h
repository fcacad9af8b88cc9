// Writes JSON (RFC 8259) into a string. Bytes that are not ASCII are assumed to be UTF-8 and are copied unchanged.
// Unlike Boost.JSON, the writer builds no tree in memory, which matters for a status with 16384 ranges.
//
// Thread-safety: none. The caller keeps begin and end in pairs, and keys inside objects.
#pragma once

#include <boost/describe/members.hpp>
#include <boost/mp11/algorithm.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/text.h"
#include "coordinator/report/states.h"

namespace chainring::coordinator {

// Calls visit(key, field) for each field that BOOST_DESCRIBE_STRUCT lists for the struct and for its bases.
template <class Struct>
void for_each_field(Struct& object, const auto& visit) {
  namespace describe = boost::describe;
  using Fields =
      describe::describe_members<std::remove_const_t<Struct>, describe::mod_public | describe::mod_inherited>;
  boost::mp11::mp_for_each<Fields>([&](auto field) {
    const std::string_view name = field.name;
    visit(name == "short_of" ? "short" : name, object.*field.pointer);  // `short` is a keyword
  });
}

// An optional struct that has no JSON object of its own: its fields go into the enclosing object.
template <class T>
concept Flattened = T::value_type::kFlattened;

class JsonWriter {
 public:
  JsonWriter& begin_object() { return open('{'); }
  JsonWriter& begin_array() { return open('['); }
  JsonWriter& end_object() { return close('}'); }
  JsonWriter& end_array() { return close(']'); }

  JsonWriter& key(std::string_view name) {
    text(name);
    out_.push_back(':');
    follows_ = false;
    return *this;
  }
  JsonWriter& text(std::string_view value) {
    separate();
    out_.push_back('"');
    for (const char c : value) append_escaped(c);
    out_.push_back('"');
    return *this;
  }
  JsonWriter& number(int64_t value) {
    separate();
    append_text(out_, value);
    return *this;
  }
  JsonWriter& boolean(bool value) {
    separate();
    out_.append(value ? "true" : "false");
    return *this;
  }
  // Writes a boolean, a finite number, a string, a state, a vector or a described struct.
  template <class T>
  JsonWriter& write(const T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      return boolean(value);
    } else if constexpr (std::is_integral_v<T>) {
      return number(static_cast<int64_t>(value));
    } else if constexpr (std::is_floating_point_v<T>) {
      separate();
      out_.append(std::to_string(value));
      return *this;
    } else if constexpr (std::is_same_v<T, std::string>) {
      return text(value);
    } else if constexpr (std::is_enum_v<T>) {
      return text(state_name(value));
    } else if constexpr (requires { value.begin(); }) {
      begin_array();
      for (const auto& item : value) write(item);
      return end_array();
    } else {
      begin_object().write_fields(value);
      return end_object();
    }
  }
  [[nodiscard]] std::string take() && { return std::move(out_); }

 private:
  void write_fields(const auto& object) {
    for_each_field(object, [this]<class T>(std::string_view name, const T& field) {
      if constexpr (Flattened<T>) {
        if (field) write_fields(*field);
      } else if constexpr (requires { field.has_value(); }) {
        if (field) key(name).write(*field);
      } else {
        key(name).write(field);
      }
    });
  }
  JsonWriter& open(char bracket) {
    separate();
    out_.push_back(bracket);
    follows_ = false;
    return *this;
  }
  JsonWriter& close(char bracket) {
    out_.push_back(bracket);
    follows_ = true;
    return *this;
  }
  void separate() {
    if (std::exchange(follows_, true)) out_.push_back(',');
  }
  void append_escaped(char c) {
    constexpr std::string_view kHex = "0123456789abcdef";
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out_.push_back('\\');
      out_.push_back(c);
    } else if (byte < 0x20) {
      append_text(out_, "\\u00", kHex[byte >> 4], kHex[byte & 15]);
    } else {
      out_.push_back(c);
    }
  }

  std::string out_;
  bool follows_ = false;  // a value precedes in the same array or object
};

[[nodiscard]] std::string json_of(const auto& report) {
  JsonWriter json;
  json.write(report);
  return std::move(json).take();
}

}  // namespace chainring::coordinator
