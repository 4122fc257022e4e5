package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.io.ByteArrayOutputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The fields of one message: a map from names to integers, booleans and bytes, in the MessagePack subset that
 * memberlist uses, where strings and bytes are one type. Fields are written in call order, which must be sorted by
 * name. They are read in any order, and fields of other types are skipped.
 */
final class MsgpackMap {
    /** More than any message has. */
    private static final int FIELDS_MAX = 64;

    private static final int DEPTH_MAX = 8;

    private final Map<String, Object> values;

    private MsgpackMap(Map<String, Object> values) {
        this.values = values;
    }

    /** Reads one map and advances the buffer past it. */
    static MsgpackMap read(ByteBuffer in) {
        try {
            int count = mapSize(in.get() & 0xff, in);
            if (count < 0 || count > FIELDS_MAX) {
                throw new MalformedMessageException(
                        "message does not start with a map of at most " + FIELDS_MAX + " fields");
            }
            Map<String, Object> values = HashMap.newHashMap(count);
            for (int i = 0; i < count; i++) {
                if (!(value(in, 1) instanceof ByteString name)) {
                    throw new MalformedMessageException("field name is not a string");
                }
                Object value = value(in, 1);
                if (value != null) {
                    values.put(name.toStringUtf8(), value);
                }
            }
            return new MsgpackMap(values);
        } catch (BufferUnderflowException e) {
            throw new MalformedMessageException("message is truncated", e);
        }
    }

    long number(String name) {
        return values.get(name) instanceof Long number ? number : 0;
    }

    boolean flag(String name) {
        return values.get(name) instanceof Boolean flag && flag;
    }

    ByteString bytes(String name) {
        return values.get(name) instanceof ByteString bytes ? bytes : ByteString.EMPTY;
    }

    String text(String name) {
        return bytes(name).toStringUtf8();
    }

    /** Returns the value, or null if it is nil or of an unused type. */
    private static @Nullable Object value(ByteBuffer in, int depth) {
        int type = in.get() & 0xff;
        if (type < 0x80) {
            return (long) type;
        }
        if (type >= 0xe0) {
            return (long) (byte) type;
        }
        if (type >= 0xa0 && type < 0xc0) {
            return raw(in, type & 0x1f);
        }
        return switch (type) {
            case 0xc0 -> null;
            case 0xc2 -> false;
            case 0xc3 -> true;
            case 0xc4, 0xd9 -> raw(in, in.get() & 0xff);
            case 0xc5, 0xda -> raw(in, in.getShort() & 0xffff);
            case 0xc6, 0xdb -> raw(in, in.getInt());
            case 0xcc -> (long) (in.get() & 0xff);
            case 0xcd -> (long) (in.getShort() & 0xffff);
            case 0xce -> in.getInt() & 0xffffffffL;
            case 0xcf, 0xd3 -> in.getLong();
            case 0xd0 -> (long) in.get();
            case 0xd1 -> (long) in.getShort();
            case 0xd2 -> (long) in.getInt();
            case 0xca -> skip(in, 4);
            case 0xcb -> skip(in, 8);
            default -> skipNested(type, in, depth);
        };
    }

    private static ByteString raw(ByteBuffer in, int length) {
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        return ByteString.copyFrom(in, length);
    }

    private static @Nullable Object skip(ByteBuffer in, int length) {
        if (length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        in.position(in.position() + length);
        return null;
    }

    private static @Nullable Object skipNested(int type, ByteBuffer in, int depth) {
        long items = 2L * mapSize(type, in);
        if (items < 0) {
            items = switch (type) {
                case 0xdc -> in.getShort() & 0xffff;
                case 0xdd -> in.getInt() & 0xffffffffL;
                default -> (type & 0xf0) == 0x90 ? type & 0x0f : -1;
            };
        }
        if (items < 0 || depth == DEPTH_MAX) {
            throw new MalformedMessageException("field has an unknown type or is nested too deeply");
        }
        for (long i = 0; i < items; i++) {
            value(in, depth + 1);
        }
        return null;
    }

    private static int mapSize(int type, ByteBuffer in) {
        return switch (type) {
            case 0xde -> in.getShort() & 0xffff;
            case 0xdf -> in.getInt() & 0x7fffffff;
            default -> (type & 0xf0) == 0x80 ? type & 0x0f : -1;
        };
    }

    /** Writes the fields of a message in order. */
    static final class Writer {
        private final ByteArrayOutputStream out;

        /** @param count of the fields that follow, at most 15 */
        Writer(ByteArrayOutputStream out, int count) {
            this.out = out;
            out.write(0x80 | count);
        }

        Writer number(String name, long value) {
            bytes(name.getBytes(StandardCharsets.UTF_8));
            if (value < 0x80) {
                out.write((int) value);
            } else if (value < 0x100) {
                tagged(0xcc, value, 1);
            } else if (value < 0x10000) {
                tagged(0xcd, value, 2);
            } else {
                tagged(0xce, value, 4);
            }
            return this;
        }

        Writer flag(String name, boolean value) {
            bytes(name.getBytes(StandardCharsets.UTF_8));
            out.write(value ? 0xc3 : 0xc2);
            return this;
        }

        Writer text(String name, String value) {
            return bytes(name, value.getBytes(StandardCharsets.UTF_8));
        }

        Writer bytes(String name, byte[] value) {
            bytes(name.getBytes(StandardCharsets.UTF_8));
            bytes(value);
            return this;
        }

        Writer nil(String name) {
            bytes(name.getBytes(StandardCharsets.UTF_8));
            out.write(0xc0);
            return this;
        }

        private void bytes(byte[] value) {
            if (value.length < 32) {
                out.write(0xa0 | value.length);
            } else if (value.length < 0x10000) {
                tagged(0xda, value.length, 2);
            } else {
                tagged(0xdb, value.length, 4);
            }
            out.writeBytes(value);
        }

        private void tagged(int type, long value, int length) {
            out.write(type);
            for (int shift = (length - 1) * 8; shift >= 0; shift -= 8) {
                out.write((int) (value >> shift));
            }
        }
    }
}
