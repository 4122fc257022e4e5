package io.skep.engine.log;

import io.skep.common.EngineException;
import io.skep.common.container.OutputStreamKind;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Encodes lines as syslog messages, in the formats of Docker's syslog driver. */
final class SyslogEncoder implements LogEncoder {
    private static final DateTimeFormatter STAMP = DateTimeFormatter.ofPattern("MMM ppd HH:mm:ss", Locale.ROOT);
    private static final DateTimeFormatter SECONDS = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ssXXX");
    private static final DateTimeFormatter MICROS = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSSSSXXX");
    private static final int SEVERITY_ERROR = 3;
    private static final int SEVERITY_INFORMATIONAL = 6;

    /** Indexed by facility code. Empty entries can be selected only by number. */
    private static final List<String> FACILITIES = List.of(
            "kern",
            "user",
            "mail",
            "daemon",
            "auth",
            "syslog",
            "lpr",
            "news",
            "uucp",
            "cron",
            "authpriv",
            "ftp",
            "",
            "",
            "",
            "",
            "local0",
            "local1",
            "local2",
            "local3",
            "local4",
            "local5",
            "local6",
            "local7");

    /** The values of the {@code syslog-format} option. */
    enum Format {
        /** The traditional format of the local syslog socket. */
        LOCAL,
        RFC3164,
        RFC5424,
        RFC5424_MICROS
    }

    private final Format form;
    private final int facility;
    private final boolean counted;
    private final String tag;
    private final String hostname;
    private final ZoneId zone;

    /** @param counted whether messages have a length prefix, as RFC 5425 requires for TLS */
    SyslogEncoder(Format form, int facility, boolean counted, String tag, String hostname, ZoneId zone) {
        this.form = form;
        this.facility = facility;
        this.counted = counted;
        this.tag = tag;
        this.hostname = hostname;
        this.zone = zone;
    }

    /** Reads the option syslog-format. */
    static Format parseFormat(String text) {
        return switch (text) {
            case "" -> Format.LOCAL;
            case "rfc3164" -> Format.RFC3164;
            case "rfc5424" -> Format.RFC5424;
            case "rfc5424micro" -> Format.RFC5424_MICROS;
            default ->
                throw EngineException.invalid(
                        "Invalid syslog format \"" + text + "\": expected rfc3164, rfc5424 or rfc5424micro");
        };
    }

    /** Reads the option syslog-facility: a name or a number. */
    static int facility(String text) {
        if (text.isEmpty()) {
            return FACILITIES.indexOf("daemon");
        }
        int named = FACILITIES.indexOf(text);
        if (named >= 0) {
            return named;
        }
        try {
            int number = Integer.parseInt(text);
            if (number >= 0 && number < FACILITIES.size()) {
                return number;
            }
        } catch (NumberFormatException e) {
            throw invalidFacility(text);
        }
        throw invalidFacility(text);
    }

    private static EngineException invalidFacility(String text) {
        return EngineException.invalid(
                "invalid syslog facility \"" + text + "\": expected a name such as daemon or local3");
    }

    @Override
    public byte @Nullable [] encode(LogLine line) {
        byte[] text = LogEncoder.text(line);
        if (text.length == 0) {
            return null;
        }
        int severity = line.stream() == OutputStreamKind.STDERR ? SEVERITY_ERROR : SEVERITY_INFORMATIONAL;
        byte[] head = ("<" + (facility * 8 + severity) + ">" + head(line.time())).getBytes(StandardCharsets.UTF_8);
        ByteArrayOutputStream message = new ByteArrayOutputStream(head.length + text.length + 8);
        if (counted && (form == Format.RFC5424 || form == Format.RFC5424_MICROS)) {
            message.writeBytes((head.length + text.length + 1 + " ").getBytes(StandardCharsets.US_ASCII));
        }
        message.writeBytes(head);
        message.writeBytes(text);
        message.write('\n');
        return message.toByteArray();
    }

    private String head(Instant time) {
        ZonedDateTime at = time.atZone(zone);
        long pid = ProcessHandle.current().pid();
        return switch (form) {
            case LOCAL -> STAMP.format(at) + " " + tag + "[" + pid + "]: ";
            case RFC3164 -> STAMP.format(at) + " " + hostname + " " + tag + "[" + pid + "]: ";
            case RFC5424 -> structured(SECONDS.format(at), pid);
            case RFC5424_MICROS -> structured(MICROS.format(at), pid);
        };
    }

    private String structured(String time, long pid) {
        return "1 " + time + " " + hostname + " " + tag + " " + pid + " " + tag + " - ";
    }
}
