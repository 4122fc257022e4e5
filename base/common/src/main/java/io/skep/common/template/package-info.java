/**
 * The Go templates of service specs and configs.
 *
 * <p>Start with {@link Template}.
 */
@NullMarked
package io.skep.common.template;

import org.jspecify.annotations.NullMarked;
