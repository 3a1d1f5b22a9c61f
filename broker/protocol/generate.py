#!/usr/bin/env python3
"""Makes the codec of Kafka's messages: generate.py messages.txt FOLDER writes FOLDER/messages.h and FOLDER/messages.cc.

The head of messages.txt explains its notation. A struct becomes a C++ struct with two functions, Read and Write, which branch on the version once per
run of fields that have the same versions."""
import os
import re
import sys

NEVER = 32767
SCALARS = {  # by type: (C++ type, function of Reader and Writer)
    "bool": ("bool", "Bool"), "i8": ("int8_t", "I8"), "i16": ("int16_t", "I16"), "i32": ("int32_t", "I32"), "i64": ("int64_t", "I64"),
    "f64": ("double", "F64"), "uuid": ("TopicId", "Uuid"), "str": ("std::string", "String"), "bytes": ("std::string", "Bytes"),
    "records": ("std::string_view", "Bytes")}
LISTS = ("i8", "i32", "i64", "str")
FIELD = re.compile(r"(?P<trailing>~)?(?P<name>\w+)(?::(?P<list>\[\])?(?P<type>\w+)|(?P<structs>\[\])?)(?P<null>\?(?:(?P<null_from>\d+)\+)?)?"
                   r"(?:#(?P<tag>\d+))?(?:@(?P<from>\d+)(?P<to>\+|-\d+)?)?(?:=(?P<default>[-\w]+))?$")
API = re.compile(r"api (\w+) key=(\d+) versions=(\d+)-(\d+) flexible=(\d+|never)$")


class Field:
    def __init__(self, text, first, last):
        found = FIELD.match(text)
        if not found:
            raise ValueError(f"not a field: {text}")
        self.name, self.type, self.default = found["name"], found["type"], found["default"]
        self.list = bool(found["list"] or found["structs"])
        self.trailing = bool(found["trailing"])
        self.tag = None if found["tag"] is None else int(found["tag"])
        self.first, self.last = first, last
        if found["from"]:
            self.first = max(first, int(found["from"]))
            self.last = last if found["to"] == "+" else min(last, int((found["to"] or "-" + found["from"])[1:]))
        self.null_from = None if not found["null"] else max(self.first, int(found["null_from"] or self.first))
        self.struct = None
        if self.type and (self.type not in SCALARS or (self.list and self.type not in LISTS)):
            raise ValueError(f"no such type: {text}")

    def element(self):
        return self.struct.name if self.struct else SCALARS[self.type][0]

    def cpp_type(self):
        inner = f"std::vector<{self.element()}>" if self.list else self.element()
        optional = self.null_from is not None or (self.struct and not self.list and self.tag is not None)
        return f"std::optional<{inner}>" if optional else inner

    def nullable_now(self, first):
        """The condition under which null may stand on the wire; None: always."""
        return None if self.null_from <= first else f"version >= {self.null_from}"


class Struct:
    def __init__(self, name, path, first, last):
        self.name, self.path, self.first, self.last, self.fields = name, path, first, last, []

    def structs(self):
        """All below it and itself, the innermost first."""
        for field in self.fields:
            if field.struct:
                yield from field.struct.structs()
        yield self


class Api:
    def __init__(self, head):
        found = API.match(head)
        if not found:
            raise ValueError(f"not an API: {head}")
        self.name, self.key, self.first, self.last = found[1], int(found[2]), int(found[3]), int(found[4])
        self.flexible = NEVER if found[5] == "never" else int(found[5])
        self.messages = {}


# ---- reading the table ----

def parse_fields(tokens, struct):
    """Fields up to the end or the closing brace, which it takes."""
    while tokens:
        token = tokens.pop(0)
        if token == "}":
            return
        field = Field(token, struct.first, struct.last)
        if tokens and tokens[0] == "{":
            tokens.pop(0)
            name = "".join(part.capitalize() for part in field.name.split("_"))
            field.struct = Struct(name, f"{struct.path}::{name}", field.first, field.last)
            parse_fields(tokens, field.struct)
        if (field.struct is None) != (field.type is not None):
            raise ValueError(f"{struct.path}: {token} is neither a value nor a struct")
        struct.fields.append(field)


def parse(path):
    apis, body = [], {}
    with open(path, encoding="utf-8") as table:
        for line in table:
            line = line.strip()
            if line.startswith("#") or not line:
                continue
            if line.startswith("api "):
                apis.append(Api(line))
            elif line in ("request:", "response:"):
                body = apis[-1].messages.setdefault(line[:-1].capitalize(), [])
            else:
                body += re.findall(r"[{}]|[^\s,{}]+", line)
    for api in apis:
        for direction, tokens in api.messages.items():
            name = api.name + direction
            api.messages[direction] = Struct(name, name, api.first, api.last)
            parse_fields(tokens, api.messages[direction])
    return sorted(apis, key=lambda api: api.key)


# ---- messages.h ----

def declare_struct(struct, indent, extra):
    pad = "  " * indent
    lines = [f"{pad}struct {struct.name} {{"]
    lines += [f"{pad}  {line}" for line in extra[0]]
    for field in struct.fields:
        if field.struct:
            lines += declare_struct(field.struct, indent + 1, ([], []))
    for field in sorted(struct.fields, key=lambda field: field.trailing):
        number = not field.list and field.type and SCALARS[field.type][0] not in ("TopicId", "std::string", "std::string_view")
        default = f" = {field.default or ('false' if field.type == 'bool' else '0')}" if number else " = {}" * field.trailing
        lines.append(f"{pad}  {field.cpp_type()} {field.name}{default};")
    lines += [f"{pad}  {line}" for line in extra[1]]
    lines.append(f"{pad}  bool operator==(const {struct.name}&) const = default;")
    return lines + [f"{pad}}};"]


def declare_message(api, direction):
    name = api.name + direction
    constants = [
        f"static constexpr ApiKey kKey = ApiKey::k{api.name};", f'static constexpr std::string_view kName = "{api.name}";',
        f"static constexpr int16_t kMinVersion = {api.first}, kMaxVersion = {api.last}, kFlexibleVersion = {api.flexible};"]
    if direction == "Request":
        constants.append(f"using Response = {api.name}Response;")
    functions = ["void Encode(int16_t version, std::string* out) const;",
                 f"static absl::StatusOr<{name}> Decode(std::string_view body, int16_t version, size_t max_array_bytes = SIZE_MAX);"]
    if direction == "Response":
        functions.append("bool HasError() const;")
    return declare_struct(api.messages[direction], 0, (constants, functions)) + [""]


def header(apis):
    lines = ["// Made by broker/protocol/generate.py from broker/protocol/messages.txt.", "#pragma once", "", "#include <cstdint>",
             "#include <optional>", "#include <string>", "#include <string_view>", "#include <vector>", "",
             '#include "absl/status/statusor.h"', '#include "broker/model/ids.h"', "", "namespace synod::broker::protocol {", ""]
    lines += ["enum class ApiKey : int16_t {"] + [f"  k{api.name} = {api.key}," for api in apis] + ["};", ""]
    lines += ["// Encode appends the body in `version`, which must be one of kMinVersion to kMaxVersion; fields that it lacks are left out.",
              "// Decode fails with InvalidArgument: such a version is not ours, or the body is not well-formed. More bytes behind it are passed over.",
              "// `records` point into the body that was decoded. `max_array_bytes` lowers the limit on the memory of its arrays (wire.h).",
              "// HasError: an error code stands in the response, at its top or for one of its parts.", ""]
    for api in apis:
        lines += [f"// ---- {api.name} ----", "", f"struct {api.name}Response;"]
        lines += declare_message(api, "Request") + declare_message(api, "Response")
    lines += ["// The versions in which an API can be read and written. nullptr: it is none of the table's.", "struct KnownApi {",
              "  ApiKey key;", "  std::string_view name;", "  int16_t min_version, max_version, flexible_version;", "};",
              "const KnownApi* FindApi(int16_t key);", "",
              "// Calls visit.operator()<Request>() for every API, in the order of the keys.", "template <typename Visit>",
              "void ForEachRequest(Visit&& visit) {"]
    lines += [f"  visit.template operator()<{api.name}Request>();" for api in apis]
    return lines + ["}", "", "}  // namespace synod::broker::protocol", ""]


# ---- messages.cc ----

def condition(field, first, last):
    """That `version` has the field, given that it is one of first to last; None: it does."""
    if field.first == field.last != first and field.last != last:
        return f"version == {field.first}"
    parts = []
    if field.first > first:
        parts.append(f"version >= {field.first}")
    if field.last < last:
        parts.append(f"version <= {field.last}")
    return " && ".join(parts) or None


def read_field(field):
    target = f"m.{field.name}"
    if field.struct and not field.list:
        if field.null_from is not None:
            return f"if (in.I8() >= 0) Read(in, version, Present(&{target}));"
        return f"Read(in, version, &{target});" if field.tag is None else f"Read(in, version, Present(&{target}));"
    allowed = None if field.null_from is None else field.nullable_now(field.first)
    if field.struct:
        return f"ReadStructs(in, version, {allowed or 'true'}, &{target});" if field.null_from is not None else f"ReadStructs(in, version, &{target});"
    if field.list:
        return f"ReadList(in, &{target});" if field.null_from is not None else f"in.List(&{target});"
    function = SCALARS[field.type][1]
    return f"{target} = in.{'Nullable' * (field.null_from is not None)}{function}({allowed or ''});"


def write_field(field):
    source = f"m.{field.name}"
    if field.struct and not field.list:
        if field.null_from is not None:
            return f"WriteNullableStruct(out, version, {source});"
        return f"Write(out, version, {'*' * (field.tag is not None)}{source});"
    allowed = None if field.null_from is None else field.nullable_now(field.first)
    if field.struct:
        return f"WriteStructs(out, version, {allowed or 'true'}, {source});" if field.null_from is not None else f"WriteStructs(out, version, {source});"
    if field.list:
        return f"WriteList(out, {source});" if field.null_from is not None else f"out.List({source});"
    function = SCALARS[field.type][1]
    return f"out.{'Nullable' * (field.null_from is not None)}{function}({source}{', ' + allowed if allowed else ''});"


def ordered(struct, statement):
    """The fields in their order, those with the same versions under one condition."""
    lines, open_condition = [], None
    for field in (field for field in struct.fields if field.tag is None):
        needed = condition(field, struct.first, struct.last)
        if needed != open_condition:
            lines += ["  }"] * bool(open_condition) + [f"  if ({needed}) {{"] * bool(needed)
            open_condition = needed
        lines.append(f"{'    ' if needed else '  '}{statement(field)}")
    return lines + ["  }"] * bool(open_condition)


def read_struct(struct, flexible):
    lines = [f"static void Read(Reader& in, [[maybe_unused]] int16_t version, {struct.path}* message) {{"]
    if struct.fields:
        lines.append(f"  {struct.path}& m = *message;")
    lines += ordered(struct, read_field)
    tagged = [field for field in struct.fields if field.tag is not None]
    if not tagged:
        return lines + ["  in.SkipTags();", "}", ""]
    lines += ["  for (uint32_t left = in.TagCount(); left > 0 && in.ok(); --left) {", "    const Reader::Tag tag = in.EnterTag();",
              "    switch (tag.number) {"]
    for field in tagged:
        needed = condition(field, max(struct.first, flexible), struct.last)
        lines += [f"      case {field.tag}:", f"        {f'if ({needed}) ' if needed else ''}{read_field(field)}", "        break;"]
    return lines + ["    }", "    in.LeaveTag(tag);", "  }", "}", ""]


def write_struct(struct, flexible):
    lines = [f"static void Write(Writer& out, [[maybe_unused]] int16_t version, [[maybe_unused]] const {struct.path}& m) {{"]
    lines += ordered(struct, write_field)
    tagged = sorted((field for field in struct.fields if field.tag is not None), key=lambda field: field.tag)
    if not tagged:
        return lines + ["  out.TagCount(0);", "}", ""]
    lines.append("  if (!out.flexible()) return;")
    for field in tagged:
        needed = condition(field, max(struct.first, flexible), struct.last)
        given = (f"!m.{field.name}.empty()" if field.list else f"m.{field.name}.has_value()" if "optional" in field.cpp_type()
                 else f"m.{field.name} != {field.default or field.cpp_type() + '()'}")
        lines.append(f"  const bool has{field.tag} = {f'{needed} && ' if needed else ''}{given};")
    lines.append(f"  out.TagCount(0u + {' + '.join(f'has{field.tag}' for field in tagged)});")
    for field in tagged:
        lines += [f"  if (has{field.tag}) {{", f"    const size_t at = out.BeginTag({field.tag});", f"    {write_field(field)}", "    out.EndTag(at);", "  }"]
    return lines + ["}", ""]


def visit(struct, statement, source="", depth=0):
    """Loops that run `statement(field, what it is called)` for every value below the struct for which there is one."""
    lines, pad = [], "  " * (depth + 1)
    for field in struct.fields:
        if field.struct and field.list and field.null_from is None:
            inner = visit(field.struct, statement, f"e{depth}.", depth + 1)
            if inner:
                lines += [f"{pad}for (const auto& e{depth} : {source}{field.name}) {{"] + inner + [f"{pad}}}"]
        elif field.type and statement(field, source + field.name):
            lines.append(pad + statement(field, source + field.name))
    return lines


def count_records(field, name):
    return f"if ({name}) bytes += {name}->size();" if field.type == "records" else None


def find_error(field, name):
    return f"if ({name} != 0) return true;" if field.name.endswith("error_code") else None


def measure_struct(struct, nested):
    """Measure adds the struct to a RequestSize. Strings of a `nested` one that precede its lists are the names of their elements."""
    lines = [f"static void Measure([[maybe_unused]] const {struct.path}& m, [[maybe_unused]] size_t name_bytes, [[maybe_unused]] RequestSize* size) {{"]
    for field in struct.fields:
        optional = "optional" in field.cpp_type()
        value, given = (f"(*m.{field.name})", f"if (m.{field.name}) ") if optional else (f"m.{field.name}", "")
        # A share group's acknowledgement may have a type for each record. Its handler bounds those.
        if field.list and field.name != "acknowledge_types":
            lines.append(f"  {given}size->Count({value}.size(), name_bytes);")
        if field.struct or field.type == "str":
            each, element = (f"for (const auto& element : {value}) ", "element") if field.list else ("", value)
            names = "name_bytes += " * (nested and not field.list)
            note = f"{names}size->Note({element}{', false' * (field.name == 'committed_metadata')});"
            lines.append(f"  {given}{each}" + (f"Measure({element}, name_bytes, size);" if field.struct else note))
    return lines + ["}", ""]


def define_size(message):
    lines = [line for struct in message.structs() for line in measure_struct(struct, struct is not message)]
    return lines + [f"template RequestSize SizeOf(const {message.name}&);", ""]


def define_message(api, direction):
    message = api.messages[direction]
    lines = []
    for struct in message.structs():
        lines += read_struct(struct, api.flexible) + write_struct(struct, api.flexible)
    lines.append(f"void {message.name}::Encode(int16_t version, std::string* out) const {{")
    records = visit(message, count_records)
    array_bytes = "std::min(max_array_bytes, kRequestArrayBytesMax)" if direction == "Request" else "max_array_bytes"
    if records:
        lines += ["  size_t bytes = 0;"] + records + ["  MakeRoom(bytes, out);"]
    lines += ["  Writer writer(out, version >= kFlexibleVersion);", "  Write(writer, version, *this);", "}", "",
              f"absl::StatusOr<{message.name}> {message.name}::Decode(std::string_view body, int16_t version, size_t max_array_bytes) {{",
              f"  absl::StatusOr<{message.name}> message(absl::in_place);",
              f"  Reader in(body, version >= kFlexibleVersion, {array_bytes});",
              "  const bool known = version >= kMinVersion && version <= kMaxVersion;",
              "  if (known) Read(in, version, &*message);",
              f'  if (!known || !in.ok()) message = Malformed("{api.name} {direction.lower()}", version, known);',
              "  return message;", "}", ""]
    if direction == "Response":
        lines += [f"bool {message.name}::HasError() const {{"] + visit(message, find_error) + ["  return false;", "}", ""]
    return lines


def source(apis):
    lines = ["// Made by broker/protocol/generate.py from broker/protocol/messages.txt.", '#include "broker/protocol/messages.h"', "",
             '#include "broker/protocol/request_size.h"', '#include "broker/protocol/structs.h"', "", "namespace synod::broker::protocol {", "",
             "template <typename Request>", "RequestSize SizeOf(const Request& request) {", "  RequestSize size;", "  Measure(request, 0, &size);",
             "  return size;", "}", ""]
    for api in apis:
        lines += define_message(api, "Request") + define_size(api.messages["Request"]) + define_message(api, "Response")
    lines += ["const KnownApi* FindApi(int16_t key) {", "  static constexpr KnownApi kApis[] = {"]
    lines += [f'      {{ApiKey::k{api.name}, "{api.name}", {api.first}, {api.last}, {api.flexible}}},' for api in apis]
    return lines + ["  };", "  for (const KnownApi& api : kApis) {", "    if (static_cast<int16_t>(api.key) == key) return &api;", "  }",
                    "  return nullptr;", "}", "", "}  // namespace synod::broker::protocol", ""]


def write_if_changed(path, text):
    """So that what includes it is not compiled again for nothing."""
    if os.path.exists(path):
        with open(path, encoding="utf-8") as file:
            if file.read() == text:
                return
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def main():
    apis = parse(sys.argv[1])
    os.makedirs(sys.argv[2], exist_ok=True)
    for name, lines in (("messages.h", header(apis)), ("messages.cc", source(apis))):
        write_if_changed(os.path.join(sys.argv[2], name), "\n".join(lines))


if __name__ == "__main__":
    main()
