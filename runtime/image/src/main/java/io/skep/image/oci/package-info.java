/**
 * The OCI image formats: references, platforms, descriptors, manifests and configurations.
 *
 * <p>Start with {@link Reference}, {@link OciPlatform} and {@link ImageDocument}.
 */
@NullMarked
package io.skep.image.oci;

import org.jspecify.annotations.NullMarked;
