package io.skep.api.json;

import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.common.json.JsonView;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.Driver;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;

/** Maps secrets and configs to and from JSON. Config data is written; secret data never is. */
public final class SecretJson {
    private SecretJson() {}

    public static void write(JsonOut out, Secret secret) {
        out.text("ID", secret.getId());
        CommonJson.meta(out, secret.getMeta());
        out.object("Spec", spec -> {
            CommonJson.annotations(spec, secret.getSpec().getAnnotations());
            if (secret.getSpec().hasDriver()) {
                spec.object(
                        "Driver",
                        driver -> CommonJson.driver(driver, secret.getSpec().getDriver()));
            }
            if (secret.getSpec().hasTemplating()) {
                spec.object(
                        "Templating",
                        driver -> CommonJson.driver(driver, secret.getSpec().getTemplating()));
            }
        });
    }

    public static SecretSpec readSecret(JsonIn in) {
        SecretSpec.Builder spec = SecretSpec.newBuilder()
                .setAnnotations(CommonJson.annotations(in))
                .setData(in.bytes("Data"));
        in.ifObject("Driver", driver -> spec.setDriver(CommonJson.driver(driver)));
        in.ifObject("Templating", driver -> spec.setTemplating(CommonJson.driver(driver)));
        return spec.build();
    }

    public static Driver readTemplating(JsonView driver) {
        return CommonJson.driver(JsonIn.of("Templating", driver));
    }

    public static void write(JsonOut out, Config config) {
        out.text("ID", config.getId());
        CommonJson.meta(out, config.getMeta());
        out.object("Spec", spec -> {
            CommonJson.annotations(spec, config.getSpec().getAnnotations());
            spec.bytesOrOmit("Data", config.getSpec().getData());
            if (config.getSpec().hasTemplating()) {
                spec.object(
                        "Templating",
                        driver -> CommonJson.driver(driver, config.getSpec().getTemplating()));
            }
        });
    }

    public static ConfigSpec readConfig(JsonIn in) {
        ConfigSpec.Builder spec = ConfigSpec.newBuilder()
                .setAnnotations(CommonJson.annotations(in))
                .setData(in.bytes("Data"));
        in.ifObject("Templating", driver -> spec.setTemplating(CommonJson.driver(driver)));
        return spec.build();
    }
}
