package io.skep.cli.engine;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.ErrorResponse;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;

/** Parses the daemon's responses, and words its errors for the command line. */
public final class DaemonResponses implements ApiClient.Decoder {
    @Override
    public ApiStatusException error(ApiRequest request, int status, ErrorResponse error) {
        return rejection(status, error);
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
        return rejection(status, ErrorResponse.parse(body));
    }

    private static ApiStatusException rejection(int status, ErrorResponse error) {
        String message = error.message();
        ErrorCode code = error.codeFor(status);
        if (code == ErrorCode.UNKNOWN_ROUTE) {
            message = "the daemon does not support this request: it is not Skep, or an older version";
        } else if (message.startsWith("Client sent an HTTP request to an HTTPS server")) {
            message = "the daemon requires TLS; use a context, or set DOCKER_TLS_VERIFY=1 and DOCKER_CERT_PATH";
        } else if (message.startsWith("<")) {
            // The error page of a web server.
            message = invalidJson(status);
        }
        return new ApiStatusException(
                status, code, message.isEmpty() ? "the daemon responded with status " + status : message);
    }

    private static String invalidJson(int status) {
        return "the daemon responded with status " + status + " and invalid JSON";
    }
}
