package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.CommandException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The settings of one route as text: a service's labels, or the settings of an external route.
 *
 * @param values by {@link #key}
 * @param errors builds the error for an invalid value, which names the setting as the user wrote it
 */
record RouteValues(Map<String, String> values, Errors errors) {
    /** The labels that each route has for itself. */
    static final List<String> KEYS = Stream.of(
                    SkepLabel.PROXY_HOST,
                    SkepLabel.PROXY_PORT,
                    SkepLabel.PROXY_PATH,
                    SkepLabel.PROXY_ACCESS,
                    SkepLabel.PROXY_OPTIONS,
                    SkepLabel.PROXY_LOGIN,
                    SkepLabel.PROXY_LOGIN_EXEMPT,
                    SkepLabel.PROXY_REDIRECT,
                    SkepLabel.PROXY_TLS,
                    SkepLabel.PROXY_TLS_NAME)
            .map(RouteValues::key)
            .toList();

    interface Errors {
        CommandException invalid(String key, String value, String expected);
    }

    /** Returns a label's key without the prefix, such as {@code path}. */
    static String key(SkepLabel label) {
        return label.key().substring(ProxyLabels.PREFIX.length());
    }

    boolean has(SkepLabel label) {
        return values.containsKey(key(label));
    }

    /** Returns a value, or the empty string. */
    String get(SkepLabel label) {
        return values.getOrDefault(key(label), "");
    }

    /** Returns the words of a value, which commas or spaces separate. */
    List<String> words(SkepLabel label) {
        return Arrays.stream(get(label).split("[,\\s]+", -1))
                .filter(word -> !word.isEmpty())
                .toList();
    }

    CommandException invalid(SkepLabel label, String expected) {
        return invalid(label, get(label), expected);
    }

    CommandException invalid(SkepLabel label, String word, String expected) {
        return errors.invalid(key(label), word, expected);
    }
}
