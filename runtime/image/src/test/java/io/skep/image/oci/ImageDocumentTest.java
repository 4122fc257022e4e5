package io.skep.image.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.image.MediaTypes;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("parser")
final class ImageDocumentTest {
    private static final String CONTENT =
            "{'mediaType':'application/vnd.oci.image.%s','digest':'sha256:" + "ab".repeat(32) + "','size':3}";
    private static final String MANIFEST = "{'schemaVersion':2,'config':" + CONTENT.formatted("config.v1+json")
            + ",'layers':[" + CONTENT.formatted("layer.v1.tar+gzip") + "]}";

    private static ImageDocument parse(String mediaType, String text) throws IOException {
        return ImageDocument.parse(mediaType, text.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void roundTripsManifest() throws IOException {
        ImageDocument document = parse(MediaTypes.OCI_MANIFEST, MANIFEST);
        assertThat(document.children()).hasSize(2);
        byte[] written = ((ImageDocument.Manifest) document).bytes(Map.of());
        assertThat(ImageDocument.parse(MediaTypes.OCI_MANIFEST, written)).isEqualTo(document);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{}|schema version 0",
                "{\"schemaVersion\":1}|schema version 1",
                "{\"schemaVersion\":2,\"mediaType\":\"application/vnd.oci.image.index.v1+json\"}|does not match content type",
                "{\"schemaVersion\":2,\"manifests\":[],\"layers\":[]}|both an index and an image",
                "{\"schemaVersion\":2}|config is missing",
                "{\"schemaVersion\":2,\"config\":{\"digest\":\"sha512:1\"}}|only sha256 is supported",
                "{\"schemaVersion\":2,\"config\":7}|config is not an object",
                "[]|not an object",
                "nonsense|invalid JSON"
            })
    void rejectsInvalidDocuments(String text, String reason) {
        assertThatThrownBy(() -> ImageDocument.parse(MediaTypes.OCI_MANIFEST, text.getBytes(StandardCharsets.UTF_8)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(reason);
    }

    @Property(tries = 2000)
    void parsesOrRejectsCorruptInput(@From("damaged") byte[] document) {
        try {
            assertThat(ImageDocument.parse(MediaTypes.OCI_MANIFEST, document).children())
                    .isNotNull();
        } catch (IOException e) {
            assertThat(e.getMessage()).doesNotEndWith(": null");
        }
    }

    /** A document with a range of characters replaced. */
    Generator<byte[]> damaged() {
        String sample = MANIFEST.replace('\'', '"');
        return Generators.edits(sample, "{}[]\",:\\0123456789.eE+-truefalsn \n\u0000\u00e9")
                .map(text -> text.getBytes(StandardCharsets.UTF_8));
    }
}
