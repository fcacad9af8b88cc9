// The types of values: VALUE_TYPE(name, number). TYPE replies with the name, and the type's folder in engine/ has it
// too. The numbers are part of ops and digests, so a new type comes last.
VALUE_TYPE(string, 0)
VALUE_TYPE(list, 1)
VALUE_TYPE(set, 2)
VALUE_TYPE(zset, 3)
VALUE_TYPE(hash, 4)
VALUE_TYPE(stream, 5)
