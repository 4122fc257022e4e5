package io.skep.apitypes;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import io.skep.apitypes.json.Unsigned;
import io.skep.apitypes.json.WriteNull;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

public class JsonCodecTest {
    public enum State {
        @JsonName("in-sync")
        IN_SYNC,
        UNKNOWN
    }

    public record Part(@Unsigned int port) {}

    public record Sample(
            String nodeId,
            State state,
            Instant time,
            @OmitEmpty List<Part> parts,
            @OmitEmpty List<@Nullable Double> cpu,
            @OmitEmpty ByteString data,
            @Nullable Boolean enabled,
            @WriteNull @Nullable Map<String, String> labels) {}

    @Test
    void writesWhatItHasRead() throws IOException {
        JsonView json = json("""
                {"NodeID": "n", "State": "in-sync", "Time": "2026-01-02T03:04:05.6Z", "Parts": [{"Port": 4294967295}],
                 "CPU": [0.25, null, 100], "Data": "aGk=", "Enabled": false, "Labels": {"a": "1", "A": "2"}}""");
        assertThat(JsonEncoder.tree(JsonDecoder.read(Sample.class, json))).isEqualTo(json.value());
    }

    @Test
    void toleratesWhatAnotherReleaseSends() throws IOException {
        Sample sample = JsonDecoder.read(Sample.class, json("""
                {"nodeid": "n", "State": "new", "Parts": null, "Added": 1}"""));
        assertThat(sample)
                .isEqualTo(new Sample(
                        "n", State.UNKNOWN, Instant.EPOCH, List.of(), List.of(), ByteString.EMPTY, null, null));
        assertThat(JsonEncoder.tree(sample)).isEqualTo(json("""
                {"NodeID": "n", "State": "unknown", "Time": "0001-01-01T00:00:00Z", "Labels": null}""").value());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {"NodeID": 1}                      | NodeID is of type number, not string
            {"Parts": [{}, {"Port": -1}]}      | Parts[1].Port is out of range (-1); expected 0 to 4294967295
            {"Parts": [{"Port": 1e999999999}]} | Parts[0].Port is not an integer in range
            {"Labels": {"a": true}}            | Labels.a is of type bool, not string
            {"Data": "*"}                      | Data is not base64
            {"Time": "today"}                  | Time is not an RFC 3339 time
            """)
    void namesTheFieldThatDoesNotFit(String body, String message) {
        assertThatThrownBy(() -> JsonDecoder.read(Sample.class, json(body)))
                .hasMessage("invalid JSON: field " + message);
    }

    private static JsonView json(String text) throws IOException {
        return JsonView.read(text.getBytes(UTF_8));
    }
}
