package io.skep.config;

import java.util.List;

/** A JSON value with its position in the source file. */
sealed interface ConfigJson {
    Position position();

    /** The name of the value's type, with its article, for messages. */
    String typeName();

    /** A position in a file. Lines and columns start at 1; columns count characters. */
    record Position(int line, int column) {}

    record Text(Position position, String value) implements ConfigJson {
        @Override
        public String typeName() {
            return "a string";
        }
    }

    /** A number, in its original notation. */
    record Numeral(Position position, String value) implements ConfigJson {
        @Override
        public String typeName() {
            return "a number";
        }
    }

    record Bool(Position position, boolean value) implements ConfigJson {
        @Override
        public String typeName() {
            return "a boolean";
        }
    }

    record Null(Position position) implements ConfigJson {
        @Override
        public String typeName() {
            return "null";
        }
    }

    record Array(Position position, List<ConfigJson> elements) implements ConfigJson {
        @Override
        public String typeName() {
            return "an array";
        }
    }

    /** An object, with its members in file order. */
    record Members(Position position, List<Member> members) implements ConfigJson {
        @Override
        public String typeName() {
            return "an object";
        }
    }

    record Member(Position position, String name, ConfigJson value) {}
}
