package io.skep.api.json;

import io.skep.api.http.JsonOut;
import io.skep.apitypes.finding.Hint;
import java.util.List;

/** Writes the hints of a finding, an explanation or a mount. */
public final class HintJson {
    private HintJson() {}

    public static void write(JsonOut out, List<Hint> hints) {
        out.array("Hints", hints, (item, hint) -> {
            item.text("Text", hint.text());
            item.textOrOmit("Command", hint.command());
        });
    }
}
