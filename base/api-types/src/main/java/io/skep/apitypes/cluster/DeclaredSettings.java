package io.skep.apitypes.cluster;

import java.util.List;
import java.util.Map;

/**
 * The settings that {@code cluster.yaml} had when it was last applied, without their values.
 *
 * @param sections the keys in each of {@code backup}, {@code notifications}, {@code proxy}, {@code registry},
 *     {@code stacks} and {@code updates}; a section that the file lacks is absent
 */
public record DeclaredSettings(Map<String, List<String>> sections) {}
