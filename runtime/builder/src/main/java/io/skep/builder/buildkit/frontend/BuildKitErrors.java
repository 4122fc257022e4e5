package io.skep.builder.buildkit.frontend;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.rpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.plan.BuildException;
import io.skep.image.oci.OciJson;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/** Converts build failures into BuildKit's gRPC errors. Clients print the Dockerfile excerpt from the error details. */
public final class BuildKitErrors {
    private static final int UNKNOWN = 2;
    private static final String TYPES = "github.com/moby/buildkit/";

    public static final String CANCELED = "Canceled: context canceled";

    private BuildKitErrors() {}

    /**
     * Converts a failure to a gRPC error.
     *
     * @param file the Dockerfile's name
     * @param text the Dockerfile's content
     */
    public static StatusRuntimeException of(BuildException failure, String file, String text) {
        Status.Builder status = Status.newBuilder().setCode(UNKNOWN).setMessage(failure.message());
        LineRange lines = failure.lines();
        if (!lines.equals(LineRange.NONE)) {

            status.addDetails(detail(
                    "errdefs.Source+json",
                    Map.of(
                            "info",
                            Map.of(
                                    "filename",
                                    file,
                                    "data",
                                    Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8)),
                                    "language",
                                    "Dockerfile"),
                            "ranges",
                            ranges(lines))));
        }
        if (failure.exitCode() != 0) {
            status.addDetails(detail("gatewayapi.ExitMessage+json", Map.of("Code", failure.exitCode())));
        }
        return StatusProto.toStatusRuntimeException(status.build());
    }

    public static StatusRuntimeException of(String text) {
        return StatusProto.toStatusRuntimeException(
                Status.newBuilder().setCode(UNKNOWN).setMessage(text).build());
    }

    /** Keeps the cause, for callers in this process. */
    public static StatusRuntimeException causedBy(Exception cause) {
        StatusRuntimeException error = of(String.valueOf(cause.getMessage()));
        return error.getStatus().withCause(cause).asRuntimeException(error.getTrailers());
    }

    /** Returns one source range per line, for clients to highlight. */
    static List<Object> ranges(LineRange lines) {
        List<Object> ranges = new ArrayList<>();
        for (int line = lines.first(); line <= lines.last(); line++) {
            ranges.add(Map.of("start", Map.of("line", line), "end", Map.of("line", line)));
        }
        return ranges;
    }

    private static Any detail(String type, Map<String, Object> value) {
        return Any.newBuilder()
                .setTypeUrl(TYPES + type)
                .setValue(ByteString.copyFrom(OciJson.write(value)))
                .build();
    }
}
