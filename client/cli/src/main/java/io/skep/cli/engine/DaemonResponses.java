package io.skep.cli.engine;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.ErrorResponse;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/** Parses the daemon's responses, and words its errors for the command line. */
public final class DaemonResponses implements ApiClient.Decoder {
    @Override
    public ApiStatusException error(ApiRequest request, int status, byte[] body) {
        return rejection(status, body);
    }

    @Override
    public JsonView json(byte[] body) throws IOException {
        try {
            return body.length == 0 ? JsonView.EMPTY : JsonView.read(body);
        } catch (IOException e) {
            throw new IOException(invalidJson(200), e);
        }
    }

    /** Returns the error that a response body describes. */
    public static ApiStatusException rejection(int status, byte[] body) {
        String message;
        try {
            message = JsonView.read(body).text("message");
        } catch (IOException _) {
            message = new String(body, StandardCharsets.UTF_8).contains("HTTP request to an HTTPS server")
                    ? "the daemon requires TLS; use a context, or set DOCKER_TLS_VERIFY=1 and DOCKER_CERT_PATH"
                    : invalidJson(status);
        }
        ErrorCode code = ErrorResponse.parse(body).codeFor(status);
        if (code == ErrorCode.UNKNOWN_ROUTE) {
            message = "the daemon does not support this request: it is not Skep, or an older version";
        }
        return new ApiStatusException(
                status, code, message.isEmpty() ? "the daemon responded with status " + status : message);
    }

    private static String invalidJson(int status) {
        return "the daemon responded with status " + status + " and invalid JSON";
    }
}
