/** The project files that a deployment ships. */
@NullMarked
package io.skep.apitypes.files;

import org.jspecify.annotations.NullMarked;
