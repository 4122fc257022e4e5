package io.skep.api.json;

import com.google.protobuf.ProtocolMessageEnum;
import io.skep.apitypes.ApiException;
import java.util.Locale;

/** Converts enum values to and from their API names: lower case, with dashes where Docker uses them. */
public final class EnumNames {
    private EnumNames() {}

    /** Returns the name in lower case; a value that this version does not know is {@code unrecognized}. */
    public static String lower(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    static String dashed(Enum<?> value) {
        return lower(value).replace('_', '-');
    }

    /**
     * Parses a case-insensitive name with dashes or underscores.
     *
     * @param otherwise the value for an empty string
     * @param refusal the error message, with {@code %s} for the unknown value
     * @throws ApiException 400 if the value is unknown
     */
    public static <E extends Enum<E> & ProtocolMessageEnum> E parse(String text, E otherwise, String refusal) {
        if (text.isEmpty()) {
            return otherwise;
        }
        String wanted = text.toUpperCase(Locale.ROOT).replace('-', '_');
        for (E value : otherwise.getDeclaringClass().getEnumConstants()) {
            if (value.name().equals(wanted) && !wanted.equals("UNRECOGNIZED")) {
                return value;
            }
        }
        throw new ApiException(400, refusal.replace("%s", text));
    }
}
