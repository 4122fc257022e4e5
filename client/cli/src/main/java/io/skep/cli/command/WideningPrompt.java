package io.skep.cli.command;

import io.skep.apitypes.ErrorCode;
import io.skep.common.text.ControlCharacters;
import io.skep.http.ApiStatusException;
import io.skep.http.WideningConsent;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;

/**
 * Warns that a change widens access, and asks on a terminal. A script needs {@code --yes}.
 *
 * @param confirmed whether the command has {@code --yes}
 */
public record WideningPrompt(CommandContext terminal, boolean confirmed) implements WideningConsent {
    @Override
    public boolean accepts(List<String> warnings) throws IOException {
        boolean asks = !confirmed && CommandContext.hasTerminal();
        // A question needs its reason also if standard error is redirected.
        PrintWriter out = asks ? terminal.out() : terminal.err();
        warnings.forEach(warning -> out.println("WARNING: " + ControlCharacters.escape(warning)));
        out.flush();
        if (!confirmed && !asks) {
            throw new ApiStatusException(
                    409,
                    ErrorCode.WIDENS_ACCESS,
                    "nothing was changed, because this widens access; to confirm it without a terminal, use --yes");
        }
        return !asks || Confirmation.ask(terminal);
    }
}
