analyzer:
  language:
    strict-casts: true
    strict-inference: true
    strict-raw-types: true

# The rules are listed here, so that the package needs no other one.
linter:
  rules:
    - always_declare_return_types
    - annotate_overrides
    - avoid_dynamic_calls
    - avoid_init_to_null
    - avoid_relative_lib_imports
    - await_only_futures
    - camel_case_types
    - constant_identifier_names
    - curly_braces_in_flow_control_structures
    - directives_ordering
    - empty_catches
    - hash_and_equals
    - library_private_types_in_public_api
    - non_constant_identifier_names
    - only_throw_errors
    - prefer_final_fields
    - prefer_final_locals
    - prefer_is_empty
    - prefer_single_quotes
    - unawaited_futures
    - unnecessary_const
    - unnecessary_this
    - unrelated_type_equality_checks
    - use_rethrow_when_possible
    - use_super_parameters
